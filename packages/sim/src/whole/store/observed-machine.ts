import type { Entry, LogIndex } from "@quorate/core";
import type { StateMachine } from "@quorate/runtime";
import type { KvAnswer, KvQuery } from "@quorate/store";
import { digestOf } from "../checkers/one-log.ts";

/**
 * Wraps the state machine of a store's member for the checkers. `beforeApply` gets each batch of
 * entries first. The function that it returns is called with the last index once the batch is applied.
 */
export function observedMachine(
  machine: StateMachine<KvQuery, KvAnswer>,
  beforeApply: (entries: readonly Entry[]) => (index: LogIndex) => void,
): StateMachine<KvQuery, KvAnswer> {
  return {
    ...digestOf(machine),
    keepsCommands: false,
    snapshots: machine.snapshots,
    query: (query) => machine.query(query),
    apply: (entries) => {
      // The model keeps parts of the commands, whose buffers the replica may free.
      const afterApply = beforeApply(entries.map((one) => ({ ...one, data: one.data.slice() })));
      const finish = (results: readonly Uint8Array[]): readonly Uint8Array[] => {
        const last = entries.at(-1);
        if (last !== undefined) afterApply(last.index);
        return results;
      };
      const results = machine.apply(entries);
      return "then" in results ? results.then(finish) : finish(results);
    },
  };
}
