import { type Entry, type LogIndex, RaftError } from "@quorate/core";
import type { DurableBatch, DurableSnapshots, DurableStateMachine } from "@quorate/runtime";
import type { SnapshotInbox } from "../src/api/state-machine.ts";
import { withSubcode } from "../src/api/subcode.ts";
import { bytesOf, textOf } from "./journal.ts";

/** The contents of a `Database` after a transaction. */
export interface Contents {
  readonly index: LogIndex;
  readonly commands: readonly string[];
  readonly records: ReadonlyMap<string, Uint8Array>;
}

/** The error with which a database says that its files are damaged. */
export function damage(): RaftError {
  return withSubcode("state_damaged", new RaftError("corrupt", "the database is damaged"));
}

/** A database with transactions that lists its commands. The result of a command is its place, from 1. */
export class Database implements DurableStateMachine<null, readonly string[]> {
  contents: Contents;
  /** What a crash would leave. */
  synced: Contents;
  /** Every how many transactions the database syncs. */
  syncEveryCount = 1;
  transactionCount = 0;
  restoreCount = 0;
  /** Called wherever a process could end. A test ends it by throwing. */
  onStep: () => void = () => {};
  resultOf: (command: string, place: number) => Uint8Array = (_, place) => bytesOf(`${place}`);

  constructor(contents: Contents = { index: 0, commands: [], records: new Map() }) {
    this.contents = contents;
    this.synced = contents;
  }

  /** Gives the database an inbox, whose states outlast a crash in `kept`. */
  addInbox(kept: Map<LogIndex, Uint8Array[]>): SnapshotInbox {
    const inbox: SnapshotInbox = {
      store: async (chunks, index) => {
        this.onStep();
        const all = await Array.fromAsync(chunks);
        this.onStep();
        kept.set(index, all);
        this.onStep();
      },
      has: async (index) => kept.has(index),
      restore: (index) => this.snapshots.restore(ReadableStream.from(kept.get(index) ?? []), index),
      keepOnly: async (index) => {
        this.onStep();
        for (const other of kept.keys()) if (other !== index) kept.delete(other);
      },
    };
    Object.assign(this.snapshots, { inbox });
    return inbox;
  }

  readonly snapshots: DurableSnapshots = {
    kind: "durable",
    appliedIndex: async () => this.synced.index,
    pin: async () => {
      const { commands, records } = this.contents;
      const rows = Array.from(records, ([key, value]) => [key, [...value]]);
      return {
        async *chunks() {
          yield bytesOf(JSON.stringify([commands, rows]));
        },
        release: async () => {},
      };
    },
    restore: async (chunks, index) => {
      // A restore need not be atomic, as long as it saves the index last.
      this.#commit({ index: 0, commands: [], records: new Map([["half", bytesOf("done")]]) }, true);
      let text = "";
      for await (const chunk of chunks) text += textOf(chunk);
      const [commands, rows] = JSON.parse(text) as [string[], [string, number[]][]];
      const records = new Map(rows.map(([key, value]) => [key, Uint8Array.from(value)]));
      this.#commit({ index, commands, records }, true);
      this.restoreCount++;
    },
  };

  apply(entries: readonly Entry[], batch: DurableBatch): Uint8Array[] | Promise<Uint8Array[]> {
    this.onStep();
    const commands = [...this.contents.commands];
    const records = new Map(this.contents.records);
    const results = entries.map(({ data }) =>
      this.resultOf(textOf(data), commands.push(textOf(data))),
    );
    for (const { key, value } of batch.sessionChanges(results)) {
      if (value === undefined) records.delete(key);
      else records.set(key, value);
    }
    const syncs = ++this.transactionCount % this.syncEveryCount === 0;
    this.#commit({ index: batch.index, commands, records }, syncs);
    return this.transactionCount % 2 === 0 ? results : Promise.resolve(results);
  }

  sessionRecords(): Uint8Array[] {
    this.onStep();
    return [...this.contents.records.values()].reverse();
  }

  query(): readonly string[] {
    return this.contents.commands;
  }

  digest(): Uint8Array {
    return bytesOf(`${this.contents.commands.length}`);
  }

  #commit(contents: Contents, syncs: boolean): void {
    this.onStep();
    this.contents = contents;
    if (syncs) this.synced = contents;
    this.onStep();
  }
}
