import { RaftError, shown } from "@quorate/core";
import { type CallOptions, isSignal, whenAborted } from "@quorate/runtime";
import type { RawChange, RawWatch, Revision, WatchBatch, WatchRequest } from "@quorate/store";
import { callFields, checkFields, type Fields, invalid } from "./checks.ts";
import type { Connection } from "./connection.ts";
import type { Entries, KeyName, StoreEntry, Untyped } from "./entries.ts";
import { type KeySelection, rangeOf, type StoreKey } from "./keys.ts";
import { disposable } from "./platform.ts";

/**
 * Options of `watch`. The timeout applies only until the watch has begun. The signal ends the watch
 * with `aborted`.
 */
export interface StoreWatchOptions extends CallOptions {
  /** The first revision to report. @default the next revision */
  readonly fromRevision?: Revision | undefined;
  /**
   * The last revision that the caller already knows, such as the `revision` of a list, a write or
   * another watch. The watch reports the changes after it. This is an alternative to
   * `fromRevision`.
   */
  readonly afterRevision?: Revision | undefined;
  /** Reports only puts, or only deletes. @default both are reported */
  readonly only?: "put" | "delete" | undefined;
  /** Whether each change includes the entry that the key had before. */
  readonly previous?: boolean | undefined;
  /** Whether to report `UpToDate` each time that the watch has caught up. */
  readonly upToDate?: boolean | undefined;
}

/** A change of one key. */
export type StoreChange<Value = Untyped> = {
  /**
   * The entry that the key had before the change, if the key existed and the option `previous` was
   * set.
   */
  readonly previous?: StoreEntry<Value>;
} & (
  | ({ readonly kind: "put" } & StoreEntry<Value>)
  | ({
      readonly kind: "delete";
      readonly revision: Revision;
      readonly value?: undefined;
      readonly error?: undefined;
    } & KeyName)
);

/**
 * Says that a watch has reported all changes up to `revision`, and that the node which serves the
 * watch had no later changes.
 */
export interface UpToDate {
  readonly kind: "up-to-date";
  readonly revision: Revision;
}

/**
 * The changes of the watched keys, in order and each exactly once. Iterating throws a
 * `CompactedError` if the next changes are no longer in the history.
 */
export interface Watch<Item = StoreChange> extends AsyncIterable<Item>, AsyncDisposable {
  /** Resolves once the watch has begun: from then on, it sees the writes of other processes too. */
  readonly ready: Promise<void>;
  /**
   * The revision up to which the watch has delivered all changes. Undefined until the watch knows
   * at which revision it begins.
   *
   * To continue later, pass it as `afterRevision`. If you had read only some changes of a
   * transaction, the new watch reports all of them again.
   */
  readonly revision: Revision | undefined;
  /** Waits for the next change. */
  next(): Promise<IteratorResult<Item, undefined>>;
  /**
   * Ends the watch and the loop over it, without an error. Leaving the loop with `break` and
   * closing the store have the same effect.
   */
  close(): void;
}

type Event = StoreChange<unknown> | UpToDate;

const watchFields: Fields = {
  fromRevision: "positive",
  afterRevision: "whole",
  only: "other",
  previous: "boolean",
  upToDate: "boolean",
  ...callFields,
};

/** Begins to watch. Throws `invalid_argument` or `closed`. */
export function beginWatch(
  connection: Connection,
  entries: Entries,
  keys: StoreKey | KeySelection,
  options: StoreWatchOptions,
): Watch<Event> {
  checkFields("the options of watch", options, watchFields);
  const { fromRevision, afterRevision, only, previous, signal } = options;
  if (fromRevision !== undefined && afterRevision !== undefined) {
    throw invalid("give fromRevision or afterRevision, not both");
  }
  if (![undefined, "put", "delete"].includes(only)) {
    throw invalid(`only must be "put" or "delete": got ${shown(only)}`);
  }
  if (signal !== undefined && !isSignal(signal)) throw invalid("signal must be an AbortSignal");
  const from = afterRevision === undefined ? fromRevision : afterRevision + 1;
  const request = { ...rangeOf(entries.platform, keys, "prefix"), from, only, previous };
  const watch = new PulledWatch(connection, entries, request, options);
  if (from === undefined) connection.holdCalls(watch.ready);
  return disposable(watch, () => Promise.resolve(watch.close()));
}

/** Holds one batch at a time, so a slow reader costs no more than that. */
class PulledWatch {
  readonly ready: Promise<void>;
  readonly #entries: Entries;
  readonly #emitsUpToDate: boolean;
  /** What to undo at the end. */
  readonly #endings: (() => void)[] = [];
  #raw: RawWatch | undefined;
  #revision: Revision | undefined;
  #batch: WatchBatch | undefined;
  #taken = 0;
  #pulling: Promise<void> | undefined;
  #isOver = false;
  #failure: { readonly error: unknown } | undefined;

  constructor(
    connection: Connection,
    entries: Entries,
    request: WatchRequest,
    options: StoreWatchOptions,
  ) {
    const { signal, timeoutMs } = options;
    this.#entries = entries;
    this.#emitsUpToDate = options.upToDate === true;
    if (request.from !== undefined) this.#revision = request.from - 1;
    this.#endings.push(connection.onClose(() => this.close()));
    const release = connection.platform.hold?.("waiting");
    if (release !== undefined) this.#endings.push(release);
    const beginning = connection.platform.newAbortController();
    this.#endings.push(() =>
      this.#raw === undefined ? beginning.abort(signal?.reason) : this.#raw.close(),
    );
    if (signal !== undefined) {
      const abort = (): void => {
        this.#fail(
          new RaftError("aborted", "the watch was aborted", {
            outcome: "not-applied",
            cause: signal.reason,
          }),
        );
      };
      if (signal.aborted) abort();
      else this.#endings.push(whenAborted(signal, abort));
    }
    this.ready = connection.raw
      .watch(request, { signal: beginning.signal, timeoutMs })
      .then((raw) => {
        this.#raw = raw;
        this.#revision ??= raw.revision;
        if (this.#isOver) raw.close();
      });
    this.ready.catch((error: unknown) => this.#fail(error));
  }

  get revision(): Revision | undefined {
    return this.#revision;
  }

  [Symbol.asyncIterator](): AsyncIterator<Event, undefined> {
    return this;
  }

  async next(): Promise<IteratorResult<Event, undefined>> {
    while (!this.#isOver) {
      const value = this.#take();
      if (value !== undefined) return { done: false, value };
      await (this.#pulling ??= this.#pull());
    }
    if (this.#failure !== undefined) throw this.#failure.error;
    return { done: true, value: undefined };
  }

  return(): Promise<IteratorResult<Event, undefined>> {
    this.close();
    return Promise.resolve({ done: true, value: undefined });
  }

  close(): void {
    this.#isOver = true;
    this.#batch = undefined;
    for (const end of this.#endings.splice(0)) end();
  }

  #fail(error: unknown): void {
    if (!this.#isOver) this.#failure = { error };
    this.close();
  }

  async #pull(): Promise<void> {
    try {
      await this.ready;
      this.#batch = await this.#raw?.next();
      this.#taken = 0;
      if (this.#batch === undefined) this.close();
    } catch (error) {
      this.#fail(error);
    }
    this.#pulling = undefined;
  }

  #take(): Event | undefined {
    if (this.#batch === undefined) return undefined;
    const { changes, revision, isCurrent } = this.#batch;
    const change = changes[this.#taken++];
    const following = changes[this.#taken];
    this.#revision = following === undefined ? revision : following.entry.modRevision - 1;
    if (change !== undefined) return changeOf(this.#entries, change);
    this.#batch = undefined;
    return isCurrent && this.#emitsUpToDate ? { kind: "up-to-date", revision } : undefined;
  }
}

function changeOf(entries: Entries, { kind, entry, previous }: RawChange): StoreChange<unknown> {
  // An entry is not spread, since its value may throw.
  const change =
    kind === "put"
      ? Object.assign(entries.entry(entry), { kind })
      : { ...entries.name(entry.key), revision: entry.modRevision, kind };
  return previous === undefined
    ? change
    : Object.assign(change, { previous: entries.entry(previous) });
}
