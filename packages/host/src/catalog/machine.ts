import { type Entry, joinChunks, messageOf } from "@quorate/core";
import type { MemorySnapshots, StateMachine } from "@quorate/runtime";
import { crc32c } from "@quorate/wire";
import type { GroupId } from "../api/ids.ts";
import { applyChange } from "./changes.ts";
import { encodeFields } from "./fields.ts";
import { decodeCatalog, decodeChanges, encodeCatalog } from "./format.ts";
import { type CatalogState, newCatalogState } from "./state.ts";

const nothing = new Uint8Array(0);

/** The state machine of the catalog's group. Its host reads the state directly, so a query only waits. */
export class CatalogMachine implements StateMachine<undefined, undefined> {
  state: CatalogState = newCatalogState();
  /** Called after the state may have changed, with the groups that have. Must not throw. */
  onChanged: (groups: readonly GroupId[]) => void = () => {};

  readonly snapshots: MemorySnapshots = {
    kind: "memory",
    save: () => [encodeCatalog(this.state)],
    restore: async (chunks) => {
      const read: Uint8Array[] = [];
      for await (const chunk of chunks) read.push(chunk.slice());
      const before = this.state;
      this.state = decodeCatalog(joinChunks(read));
      this.onChanged([...new Set([...before.groups.keys(), ...this.state.groups.keys()])]);
    },
  };

  apply(entries: readonly Entry[]): Uint8Array[] {
    const changes = entries.flatMap(({ data }) => decodeChanges(data));
    this.onChanged([...new Set(changes.flatMap((change) => applyChange(this.state, change)))]);
    return entries.map(() => nothing);
  }

  query(): undefined {
    return undefined;
  }

  commandFlaw(command: Uint8Array): string | undefined {
    try {
      decodeChanges(command);
      return undefined;
    } catch (error) {
      return messageOf(error);
    }
  }

  digest(): Uint8Array {
    return encodeFields([crc32c(encodeCatalog(this.state))]);
  }
}
