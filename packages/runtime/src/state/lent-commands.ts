import { type Entry, newEntry } from "@quorate/core";
import type { BufferPort } from "../api/buffers.ts";
import type { Clock } from "../api/ports.ts";
import { isPromiseLike, type StateMachine } from "../api/state-machine.ts";
import type { Given } from "./results.ts";

/** Applies `entries` in a test, and holds `machine` to its promise if it says that it keeps no commands. */
export function applyAsPromised(
  machine: Pick<StateMachine<never, unknown>, "apply" | "keepsCommands">,
  entries: readonly Entry[],
): Given {
  if (machine.keepsCommands !== false) return machine.apply(entries);
  const copies = entries.map((entry) => newEntry(entry, entry.kind, new Uint8Array(entry.data)));
  const lent = new Set(copies.map(({ data }) => data.buffer));
  // A result may be a part of a command. Invalid results are left for the caller to report.
  const save = (result: Uint8Array): Uint8Array =>
    lent.has(result?.buffer) ? new Uint8Array(result) : result;
  const overwrite = (results: readonly Uint8Array[]): readonly Uint8Array[] => {
    const saved = Array.isArray(results) ? results.map(save) : results;
    for (const buffer of lent) new Uint8Array(buffer).fill(0xdd);
    return saved;
  };
  const given = machine.apply(copies);
  return isPromiseLike(given) ? Promise.resolve(given).then(overwrite) : overwrite(given);
}

/** The machine to which a replica applies commands. A test that frees no buffers overwrites copies. */
export function appliedMachineOf<Query, Answer>(options: {
  readonly stateMachine: StateMachine<Query, Answer>;
  readonly clock: Clock;
  readonly buffers?: BufferPort | undefined;
}): StateMachine<Query, Answer> {
  const { stateMachine: machine, clock, buffers } = options;
  const isChecked = clock.isForTests === true && buffers === undefined;
  if (!isChecked || machine.keepsCommands !== false) return machine;
  return {
    apply: (entries) => applyAsPromised(machine, entries),
    query: (query) => machine.query(query),
    snapshots: machine.snapshots,
  };
}
