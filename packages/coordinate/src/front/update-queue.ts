// Orders the calls of `store.update` that one process makes for one key. An update reads the key, calls the
// user's function for a new value, and writes that by compare-and-set. Of several concurrent updates only one
// could succeed, so they wait in a FIFO queue, and only the first reads and writes.
//
// As in a group commit, the first update takes along those behind it: each applies its function to the value of
// the one before, and all values go into one transaction, a `Series`. This queue is local, and only saves
// conflicts and round trips. The compare-and-set is what keeps updates from being lost, and `Contender` deals
// with other processes.
import { RaftError } from "@quorate/core";
import { type Clock, Refusals } from "@quorate/runtime";
import type { ByteString } from "@quorate/store";
import type { Series, SeriesConstraints } from "./update-series.ts";

/** The most updates of one key that a store has in progress. Further ones are refused. The value is empirical. */
const updateCountMax = 10_000;
/**
 * For how many milliseconds each update writes by itself after the group has refused a series, as one that is
 * too old for series does. The value is empirical.
 */
const aloneMs = 10_000;

/**
 * What wakes a queued update. With `"first"`, it has reached the head of the queue, and writes for itself.
 * Otherwise it is invited to add its value to the `series` of the first update. It must then call `answer`,
 * with whether the updates behind it may be invited too.
 */
export type LocalTurn = "first" | { readonly series: Series; answer(mayOthersJoin: boolean): void };

/** An update in the queue of its key. */
export class QueuedUpdate {
  readonly constraints: SeriesConstraints;
  /** Whether the update may join a series, in which its function gets a value that is not written yet. */
  mayJoinSeries: boolean;
  #turn: LocalTurn | undefined;
  #wake: (() => void) | undefined;

  constructor(constraints: SeriesConstraints, mayJoinSeries: boolean) {
    this.constraints = constraints;
    this.mayJoinSeries = mayJoinSeries;
  }

  /** Resolves once `give` has been called, so that `take` returns a turn. */
  untilTurn(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#turn === undefined) this.#wake = resolve;
      else resolve();
    });
  }

  take(): LocalTurn | undefined {
    const turn = this.#turn;
    this.#turn = undefined;
    return turn;
  }

  give(turn: LocalTurn): void {
    this.#turn = turn;
    this.#wake?.();
  }
}

/** The updates in progress on one store. Its views, which `store.as` returns, share them. */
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

  /** Call this when the group has refused a series. It would do so for any key, so all queues stop forming them. */
  onRefused(now: number): void {
    this.#all.aloneUntil = now + aloneMs;
  }

  /**
   * Invites the updates behind the first, one after the other, to add their values to its `series`, and stops
   * at the first that cannot. Each is woken to call its own function, which so runs in its caller's async
   * context.
   */
  async gather(series: Series, now: number): Promise<void> {
    if (now < this.#all.aloneUntil) return;
    const updates = this.#updates.values();
    updates.next();
    for (const update of updates) {
      if (!update.mayJoinSeries || !series.admits(update.constraints)) return;
      if (!(await new Promise((answer) => update.give({ series, answer })))) return;
    }
  }
}
