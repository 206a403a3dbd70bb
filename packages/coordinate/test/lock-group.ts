import { at, RaftError } from "@quorate/core";
import { SeededRandom } from "@quorate/runtime/testing";
import { vi } from "vitest";
import { Members } from "../../store/test/members.ts";
import type { Store } from "../src/facade/store.ts";
import { storeOn } from "../src/facade/view.ts";

/** Three members with a store each; `c` is that of the leader. */
export async function group() {
  const members = await Members.ready();
  const stores = [...members.followers, members.leader].map(({ id, store }) =>
    storeOn(
      {
        clock: members.clock,
        random: new SeededRandom(id),
        encodeText: String,
        decodeText: String,
        newAbortController,
        jobs: { process: `p${id}:7`, slotsOf: () => () => undefined, print() {} },
      },
      store,
    ),
  );
  const [a, b, c] = [at(stores, 0), at(stores, 1), at(stores, 2)];
  const done = <T>(call: Promise<T>): Promise<T> => members.done(call);
  return { members, a, b, c, done, keyCount: () => done(c.count("_quorate/locks/")) };
}

/** How many controllers the stores have made. */
export const controllers = { count: 0 };

function newAbortController(refresh?: () => void): AbortController {
  controllers.count += 1;
  const controller = new AbortController();
  const get = (): boolean => {
    refresh?.();
    return Reflect.get(AbortSignal.prototype, "aborted", controller.signal);
  };
  Object.defineProperty(controller.signal, "aborted", { get });
  return controller;
}

/** Makes the renewals of `store` fail, until the returned function is called. */
export function cutOff(store: Store): () => void {
  const renew = vi.spyOn(store.raw, "renew").mockRejectedValue(new RaftError("unavailable", ""));
  return () => renew.mockRestore();
}
