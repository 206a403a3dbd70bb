import { RaftError } from "@quorate/core";
import { type Clock, Refusals } from "@quorate/runtime";
import type { ByteString } from "@quorate/store";
import type { Series, SeriesTerms } from "./update-series.ts";

/** The most updates of one key that a store has in progress. */
const updateCountMax = 10_000;
/** For how long updates write alone after the group has refused a series, in milliseconds. */
const aloneMs = 10_000;

/** What an update waits for: to be the first in its queue, or a place in the series of the first. */
export type Turn = "first" | { readonly series: Series; answer(mayOthersFollow: boolean): void };

/** An update in the queue of its key. */
export class QueuedUpdate {
  readonly terms: SeriesTerms;
  /** Whether its function may be given a value that is not written yet. */
  mayFollow: boolean;
  #turn: Turn | undefined;
  #wake: (() => void) | undefined;

  constructor(terms: SeriesTerms, mayFollow: boolean) {
    this.terms = terms;
    this.mayFollow = mayFollow;
  }

  /** Resolves once `take` has something. */
  untilTurn(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#turn === undefined) this.#wake = resolve;
      else resolve();
    });
  }

  take(): Turn | undefined {
    const turn = this.#turn;
    this.#turn = undefined;
    return turn;
  }

  give(turn: Turn): void {
    this.#turn = turn;
    this.#wake?.();
  }
}

/** The updates that the views of one store have in progress. */
export interface Updates {
  readonly queues: Map<ByteString, UpdateQueue>;
  /** Until this time of the monotonic clock, no update joins the write of another. */
  aloneUntil: number;
}

/** The updates of one key from one store, in the order of their calls. Only the first one writes. */
export class UpdateQueue {
  readonly #updates = new Set<QueuedUpdate>();
  readonly #all: Updates;
  readonly #key: ByteString;
  #refusals: Refusals | undefined;

  private constructor(all: Updates, key: ByteString) {
    this.#all = all;
    this.#key = key;
  }

  static of(all: Updates, key: ByteString): UpdateQueue {
    const queue = all.queues.get(key) ?? new UpdateQueue(all, key);
    all.queues.set(key, queue);
    return queue;
  }

  /** Returns a promise that rejects with `busy` if the queue is full, and otherwise undefined. */
  refusal(clock: Clock, shownKey: () => string): Promise<never> | undefined {
    if (this.#updates.size < updateCountMax) return undefined;
    this.#refusals ??= new Refusals(clock, () => {
      const remedy = "await some of them before you start more";
      return new RaftError(
        "busy",
        `${updateCountMax} updates of ${shownKey()} are waiting: ${remedy}`,
      );
    });
    return this.#refusals.next();
  }

  add(update: QueuedUpdate): void {
    if (this.#updates.add(update).size === 1) update.give("first");
  }

  remove(update: QueuedUpdate): void {
    const turn = update.take();
    if (typeof turn === "object") turn.answer(true);
    const [first] = this.#updates;
    this.#updates.delete(update);
    const [next] = this.#updates;
    if (next === undefined) {
      this.#all.queues.delete(this.#key);
      this.#refusals?.flush();
    } else if (next !== first) next.give("first");
  }

  /** The group has refused a series, and would do so for any key. */
  onRefused(now: number): void {
    this.#all.aloneUntil = now + aloneMs;
  }

  /** Lets those behind the first add their values to its `series`. Each does so in its own async context. */
  async gather(series: Series, now: number): Promise<void> {
    if (now < this.#all.aloneUntil) return;
    const updates = this.#updates.values();
    updates.next();
    for (const update of updates) {
      if (!update.mayFollow || !series.admits(update.terms)) return;
      if (!(await new Promise((answer) => update.give({ series, answer })))) return;
    }
  }
}
