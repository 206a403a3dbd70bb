import { at, type Entry, ignoreError } from "@quorate/core";
import {
  type DurableSnapshots,
  type DurableStateMachine,
  withRestore,
} from "../api/state-machine.ts";
import { checked, type Given, inTurn } from "../state/results.ts";
import { type DecodedSessionCommand, decodeSessionCommand } from "./command.ts";
import { DurableTable, type SettledBatch } from "./durable-table.ts";
import type { SessionKeeper } from "./keeper.ts";
import { readSessionRecords } from "./records.ts";
import type { SessionTable } from "./table.ts";

/**
 * The sessions of a durable state. The inner machine saves them as records, in the transaction of each
 * batch, so whatever a crash or a restore leaves of the state has the sessions that belong to it.
 *
 * A batch saves a record for each session that it has changed, and one with the log time. A record has all
 * results of its session, so a session with many large results rewrites up to 1 MiB with each batch.
 */
export class DurableKeeper implements SessionKeeper {
  readonly snapshots: DurableSnapshots;
  readonly #inner: DurableStateMachine<never, unknown>;
  readonly #table = new DurableTable();
  /**
   * Whether the table is known to match the records. They are read only when they are needed, since at the
   * start they may be the remains of an unfinished restore.
   */
  #isCurrent = false;
  /** The read of the records that is in progress. Nothing may change them until it has ended. */
  #loading: Promise<void> | undefined;
  table: SessionTable | undefined;

  constructor(inner: DurableStateMachine<never, unknown>) {
    this.#inner = inner;
    this.snapshots = withRestore(inner.snapshots, async (restore) => {
      if (this.#loading !== undefined) await this.#loading.catch(ignoreError);
      this.table = undefined;
      this.#isCurrent = false;
      return restore();
    });
  }

  get bytes(): number {
    return this.#table.bytes;
  }

  apply(entries: readonly Entry[]): Given {
    if (entries.length === 0) return [];
    // `SessionSupport` detects sessions by what `apply` decodes synchronously, so this precedes any wait.
    const commands = entries.map(({ data }) => decodeSessionCommand(data));
    const steps = this.#steps(entries, commands);
    return this.#isCurrent ? inTurn(steps) : this.#load().then(() => inTurn(steps));
  }

  summary(): Uint8Array | Promise<Uint8Array> {
    return this.#isCurrent ? this.#table.summary() : this.#load().then(() => this.#table.summary());
  }

  /** Callers share one read, and continue in the order of their calls. */
  #load(): Promise<void> {
    return (this.#loading ??= this.#read().finally(() => (this.#loading = undefined)));
  }

  async #read(): Promise<void> {
    this.#table.restore(await readSessionRecords(await this.#inner.sessionRecords()));
    this.table = this.#table.table;
    this.#isCurrent = true;
  }

  *#steps(
    entries: readonly Entry[],
    commands: readonly DecodedSessionCommand[],
  ): Generator<Given, readonly Uint8Array[], readonly Uint8Array[]> {
    this.#checkIsNew(at(entries, 0));
    // If the transaction fails, the table is ahead of the records, and must be read from them again.
    this.#isCurrent = false;
    const admitted = this.#table.admit(entries, commands);
    const { length } = admitted;
    let settled: SettledBatch | undefined;
    const given = yield this.#inner.apply(admitted, {
      index: at(entries, entries.length - 1).index,
      sessionChanges: (results) =>
        (settled ??= this.#table.settle(checked(results, length))).changes,
    });
    checked(given, length);
    if (settled === undefined) {
      throw new TypeError("apply must call batch.sessionChanges(results), and save the changes");
    }
    this.#isCurrent = true;
    return settled.results;
  }

  #checkIsNew({ index }: Entry): void {
    if (index > this.#table.index) return;
    throw new RangeError(
      `the saved sessions include entry ${this.#table.index}, but appliedIndex was below ${index}: ` +
        "apply must save batch.index as the applied index, in the same transaction as the sessions",
    );
  }
}
