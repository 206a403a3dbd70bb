import { at, type Entry, type LogIndex, none } from "@quorate/core";
import type { SessionChange } from "../api/state-machine.ts";
import type { CommandOfSession, CommandOnce, DecodedSessionCommand } from "./command.ts";
import { applyToTable, withData } from "./keeper.ts";
import { encodeSessionRecord, recordKeyOf, type SavedSessions, tableKey } from "./records.ts";
import { ResultCache } from "./result-cache.ts";
import { decodeSessionResult, encodeSessionResult, type SessionResult } from "./result.ts";
import { nameOf, placeOf, type SessionName, SessionTable, type SessionView } from "./table.ts";

/** What has become of a batch. */
export interface SettledBatch {
  /** One result for each entry of the batch. */
  readonly results: readonly Uint8Array[];
  readonly changes: readonly SessionChange[];
}

/**
 * Work that waits for the results of the inner machine. `next` takes the next of those results. Each entry
 * has one step that returns its result.
 */
type Step = (next: () => Uint8Array) => Uint8Array | void;

const nothing = new Uint8Array(0);

/**
 * The sessions of a durable state machine, which applies a whole batch at once. So `admit` decides on all
 * commands of a batch before any result is known, with a `SessionTable` whose results are all empty. `settle`
 * then passes through the batch again, and keeps the real results in a `ResultCache`. Both go in log order,
 * and the table never looks at the cache, so neither depends on how the log is divided into batches.
 *
 * The cache has the table's limits on bytes. It drops results, but never raises a floor or forgets a
 * session. A repeated command whose result is gone is answered as `expired`.
 */
export class DurableTable {
  readonly #table = new SessionTable();
  /** The sessions whose records the present batch changes. */
  readonly #changed = new Set<SessionName>();
  readonly #cache = new ResultCache((name) => this.#changed.add(name));
  /** For each session, the last entry that used it. */
  readonly #usedIndexes = new Map<SessionName, LogIndex>();
  #steps: Step[] = [];
  #index: LogIndex = none;
  #savedIndex: LogIndex = none;

  constructor() {
    this.#table.onForgotten = (name) => {
      if (!this.#usedIndexes.delete(name)) return;
      this.#changed.add(name);
      this.#steps.push(() => this.#cache.dropBelow(name, Infinity));
    };
  }

  /** The last entry that was not a plain command. */
  get index(): LogIndex {
    return this.#index;
  }

  get table(): SessionTable {
    return this.#table;
  }

  get bytes(): number {
    return this.#table.bytes + this.#cache.bytes;
  }

  summary(): Uint8Array {
    return this.#table.summary();
  }

  /** Replaces everything, including a batch that was never settled, with what was saved. */
  restore({ table, sessions }: SavedSessions): void {
    this.#steps = [];
    this.#changed.clear();
    this.#cache.clear();
    this.#usedIndexes.clear();
    this.#index = table.index;
    this.#savedIndex = table.index;
    for (const { index, session } of sessions) {
      this.#usedIndexes.set(session.name, index);
      for (const [sequence, { result }] of session.results) {
        if (result.length > 0) this.#cache.add(session.name, sequence, result);
      }
    }
    this.#table.restore({
      logTime: table.logTime,
      sessions: sessions.map(({ session }) => withResults(session, () => nothing)),
    });
  }

  /** Begins a batch of `entries`, which hold `commands`. Returns the entries for the inner machine. */
  admit(entries: readonly Entry[], commands: readonly DecodedSessionCommand[]): Entry[] {
    const admitted: Entry[] = [];
    for (const [place, command] of commands.entries()) {
      const entry = at(entries, place);
      if (command.kind === "plain") {
        admitted.push(withData(entry, command.command));
        this.#steps.push((next) => next());
        continue;
      }
      this.#index = entry.index;
      if (command.kind === "command" || command.kind === "once") {
        if (this.#admitOne(command)) admitted.push(withData(entry, command.command));
        continue;
      }
      const result = applyToTable(this.#table, entry, command);
      if (command.kind === "open") this.#onUsed(entry.index);
      this.#steps.push(() => result);
    }
    return admitted;
  }

  /** Ends the batch. `given` has a result for each entry that `admit` returned. */
  settle(given: readonly Uint8Array[]): SettledBatch {
    let place = 0;
    const next = (): Uint8Array => at(given, place++);
    const results: Uint8Array[] = [];
    for (const step of this.#steps.splice(0)) {
      const result = step(next);
      if (result !== undefined) results.push(result);
    }
    return { results, changes: this.#takeChanges() };
  }

  /** Returns whether `command` is to be applied. */
  #admitOne(command: CommandOfSession | CommandOnce): boolean {
    const name = nameOf(command);
    const { sequence } = placeOf(command);
    const floorBefore = this.#table.get(name)?.floor;
    const admission = this.#table.admit(command);
    if (admission.kind === "apply") this.#table.keep(command, this.#index, nothing);
    const floor = this.#table.get(name)?.floor ?? Infinity;
    if (floor !== Infinity) this.#onUsed(name);
    this.#steps.push((next) => {
      this.#cache.use(name);
      if (floor !== floorBefore) this.#cache.dropBelow(name, floor);
      if (admission.kind === "answer") {
        return encodeSessionResult(withCached(admission.result, this.#cache.get(name, sequence)));
      }
      const result = encodeSessionResult({ kind: "applied", result: next() });
      // Copied, since the proposer may modify the result that it receives.
      if (sequence >= floor) this.#cache.add(name, sequence, result.slice());
      return result;
    });
    return admission.kind === "apply";
  }

  #onUsed(name: SessionName): void {
    this.#usedIndexes.set(name, this.#index);
    this.#changed.add(name);
  }

  #takeChanges(): SessionChange[] {
    const index = this.#index;
    if (index === this.#savedIndex) return [];
    this.#savedIndex = index;
    const { logTime, size: count } = this.#table;
    const changes: SessionChange[] = [
      { key: tableKey, value: encodeSessionRecord({ kind: "table", index, logTime, count }) },
    ];
    for (const name of this.#changed) {
      changes.push({ key: recordKeyOf(name), value: this.#recordOf(name) });
    }
    this.#changed.clear();
    return changes;
  }

  #recordOf(name: SessionName): Uint8Array | undefined {
    const known = this.#table.get(name);
    const index = this.#usedIndexes.get(name);
    if (known === undefined || index === undefined) return undefined;
    const session = withResults(known, (sequence) => this.#cache.get(name, sequence) ?? nothing);
    return encodeSessionRecord({ kind: "session", index, session });
  }
}

/** Completes the table's answer to a repeated command with the `cached` result of its first occurrence. */
function withCached(answer: SessionResult, cached: Uint8Array | undefined): SessionResult {
  if (answer.kind !== "replayed") return answer;
  const first = decodeSessionResult(cached ?? nothing);
  return first?.kind === "applied" ? { ...answer, result: first.result } : { kind: "expired" };
}

function withResults(
  session: SessionView,
  resultOf: (sequence: number) => Uint8Array,
): SessionView {
  const results = new Map(session.results);
  for (const [sequence, { index, digest, commandBytes }] of session.results) {
    results.set(sequence, { index, digest, commandBytes, result: resultOf(sequence) });
  }
  return { ...session, results };
}
