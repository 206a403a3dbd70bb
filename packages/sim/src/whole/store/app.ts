import { exactlyOnce } from "@quorate/runtime";
import {
  byteArrayOf,
  encodePlainCommand,
  type KvAnswer,
  type KvQuery,
  StoreMachine,
} from "@quorate/store";
import type { App } from "../apps/app.ts";
import { valueText } from "../apps/same-value.ts";
import { keys } from "./clients/requests.ts";

/** The store as programs of format 1 use it: through the replica. `StoreService` adds all the rest. */
export const storeApp: App<KvQuery, KvAnswer> = {
  stateMachine: () => exactlyOnce(new StoreMachine()),
  fingerprint: (machine) => valueText(machine.digest?.()),
  workload(draw, number) {
    const key = byteArrayOf(draw.pick(keys));
    const kind = draw.pick(["get", "get", "put", "put", "put", "delete"] as const);
    const label = `${kind} ${valueText(key)}`;
    if (kind === "get") {
      const consistency = draw.pick(["linearizable", "lease", "local"] as const);
      return { kind: "read", query: { key }, consistency, label };
    }
    const value = byteArrayOf(String(number));
    return { kind: "write", command: encodePlainCommand({ kind, key, value }), label };
  },
};
