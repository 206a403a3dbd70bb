import { type Entry, newEntry, RaftError } from "@quorate/core";
import type { DurableSnapshots, MemorySnapshots } from "../api/state-machine.ts";
import type { Given } from "../state/results.ts";
import type { DecodedSessionCommand } from "./command.ts";
import { encodeSessionResult } from "./result.ts";
import type { SessionTable } from "./table.ts";

/** The part of `exactlyOnce` that depends on where the inner machine keeps its state. */
export interface SessionKeeper {
  /** The snapshots of the inner machine together with the sessions. */
  readonly snapshots: MemorySnapshots | DurableSnapshots | undefined;
  /** The size of all kept results, in bytes. */
  readonly bytes: number;
  /** The sessions; undefined while they have yet to be read from the inner machine's database. */
  readonly table: SessionTable | undefined;
  /** Applies `entries` to the sessions, and their new commands to the inner machine. */
  apply(entries: readonly Entry[]): Given;
  /**
   * Returns a few bytes that are the same on all replicas with the same sessions. They describe the sessions at
   * the time of the call, even if `apply` or `restore` is called while the promise is pending.
   */
  summary(): Uint8Array | Promise<Uint8Array>;
}

/** Applies a command that holds nothing for the inner machine, and returns its result. */
export function applyToTable(
  table: SessionTable,
  { index }: Entry,
  command: Exclude<DecodedSessionCommand, { readonly command: Uint8Array }>,
): Uint8Array {
  switch (command.kind) {
    case "open":
      table.open(index, command.stamp, command.ttlMs);
      return encodeSessionResult({ kind: "done" });
    case "close":
      table.close(command.session, command.stamp);
      return encodeSessionResult({ kind: "done" });
    case "malformed":
      return encodeSessionResult({ kind: "malformed" });
    case "unsupported":
      throw new RaftError(
        "unsupported_version",
        `the entry at ${index} has a command of version ${command.version}; upgrade this node`,
      );
  }
}

/** Returns `entry` as the inner machine gets it, with `data` as its command. */
export function withData(entry: Entry, data: Uint8Array): Entry {
  const { term, index, kind } = entry;
  return data === entry.data ? entry : newEntry({ term, index }, kind, data);
}
