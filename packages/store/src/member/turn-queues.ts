import { type Clock, type Scope, WaitQueue } from "@quorate/runtime";
import type { ByteString } from "../model/bytes.ts";
import type { TurnRequest, TurnState } from "../model/turns.ts";

/**
 * The most requests in all queues together. Further updates get no place, and write without a turn. The value
 * is empirical, and turn-queues.test.ts asserts it.
 */
const requestCountMax = 16_384;
/**
 * The longest that a member delays one read, in milliseconds. A client would take a member that stays silent
 * for dead. An update whose turn has not come by then reads again.
 */
const waitMsMax = 1000;

interface Queue {
  readonly key: ByteString;
  /** The updates in the order of the log. The first has the turn. */
  readonly requests: TurnRequest[];
  /** When the current turn began, by this member's clock. */
  beganAt: number;
  /** The reads of the key that `untilTurn` is delaying on this member. Each removal of a request wakes them. */
  readonly delayedReads: WaitQueue;
}

/**
 * Makes contended updates fair, with a ticket queue for each key. An *update* is a call of `store.update`: it
 * reads a key, computes a new value in the application, and writes that by compare-and-set on the key's
 * revision. Without a queue, the process nearest to the leader would win nearly every time, and the others
 * would starve.
 *
 * An update meets contention if its compare-and-set fails, or if its read shows that the key has a queue. It
 * then adds a `TurnRequest` to a transaction, and reads the key again. The member that serves this read delays
 * it until the update is first in the queue, which is the update's *turn*. The update then computes
 * and writes while the others wait. The turn ends with that write, or after the `turnMs` that the update has
 * asked for, so a dead process blocks nobody for long. `Contender` is the update's side of this protocol.
 *
 * Unlike a ticket lock, a queue excludes nobody, and is no part of the replicated state. Every member sees the
 * same requests in the log, but ends overdue turns by its own clock, and forgets its queues when it restarts or
 * restores a snapshot. So members may disagree. Then two updates write at once, or one waits for a turn that
 * nobody uses. No wrong value can be stored, because the state machine never consults a queue: of two writes
 * that compare the same revision, only the first succeeds, and the other update starts over.
 */
export class TurnQueues {
  readonly #clock: Pick<Clock, "now">;
  readonly #queues = new Map<ByteString, Queue>();
  #requestCount = 0;

  constructor(clock: Pick<Clock, "now">) {
    this.#clock = clock;
  }

  /**
   * Call this when a transaction with `request` has been applied. `hasWritten` says whether its compare-and-set
   * has succeeded, which completes the update. An update that has not written joins the queue, or keeps its
   * place. A request with a `turnMs` of 0 gives up its place.
   */
  onRequest(request: TurnRequest, hasWritten: boolean): void {
    const queue = this.#current(request.key);
    const place = queue?.requests.findIndex(({ id }) => id === request.id) ?? -1;
    if (queue === undefined || place < 0) {
      if (!hasWritten && request.turnMs > 0) this.#add(request);
    } else if (request.turnMs === 0) this.#remove(queue, place, 1);
    else if (hasWritten) {
      // The turns before this one are over too. A member that is catching up on the log cannot tell that from
      // its clock.
      this.#remove(queue, 0, place + 1);
    }
  }

  /**
   * Returns the state of the update `id` in the queue of `key`, or undefined if `key` has no queue. The answer
   * to a read carries this state, from which the update decides whether to write, wait or join the queue. A
   * read without an `id` is `outside`.
   */
  stateOf(key: ByteString, id: number | undefined): TurnState | undefined {
    const queue = this.#queues.size === 0 ? undefined : this.#current(key);
    if (queue === undefined) return undefined;
    const place = id === undefined ? -1 : queue.requests.findIndex((one) => one.id === id);
    if (place < 0) return "outside";
    return place === 0 ? "own" : "waiting";
  }

  /**
   * Delays a read while the update `id` is behind others in the queue. The wait lasts at most `waitMsMax`, and
   * at most half of the time that is left in the read's `scope`, so the turn may not have come when it ends.
   */
  async untilTurn(key: ByteString, id: number, scope: Scope): Promise<void> {
    const lastAt = this.#clock.now() + Math.min(waitMsMax, scope.leftMs / 2);
    while (this.stateOf(key, id) === "waiting" && scope.isRunning) {
      const [queue, now] = [this.#queues.get(key), this.#clock.now()];
      if (queue === undefined || now >= lastAt) return;
      const ms = Math.max(1, Math.ceil(Math.min(lastAt, endOfTurn(queue)) - now));
      await scope.within(ms, (resolve, reject) =>
        queue.delayedReads.add(() => true, resolve, reject),
      );
    }
  }

  /** Forgets all queues, and so ends all waits. */
  clear(): void {
    for (const queue of this.#queues.values()) this.#remove(queue, 0, Infinity);
  }

  #add(request: TurnRequest): void {
    this.#sweep();
    if (this.#requestCount >= requestCountMax) return;
    this.#requestCount += 1;
    const { key } = request;
    const queue = this.#queues.get(key);
    if (queue === undefined) {
      const beganAt = this.#clock.now();
      this.#queues.set(key, { key, requests: [request], beganAt, delayedReads: new WaitQueue() });
    } else queue.requests.push(request);
  }

  /**
   * Drops the overdue turns of one queue, and moves that queue to the end of the map. So the calls visit all
   * queues round-robin, and abandoned queues go away without a timer.
   */
  #sweep(): void {
    const [key] = this.#queues.keys();
    const queue = key === undefined ? undefined : this.#current(key);
    if (queue === undefined) return;
    this.#queues.delete(queue.key);
    this.#queues.set(queue.key, queue);
  }

  /** Drops the overdue turns from the queue of `key`, and returns the queue, or undefined if none is left. */
  #current(key: ByteString): Queue | undefined {
    const queue = this.#queues.get(key);
    if (queue === undefined) return undefined;
    const now = this.#clock.now();
    while (endOfTurn(queue) <= now) this.#remove(queue, 0, 1, endOfTurn(queue));
    return queue.requests.length > 0 ? queue : undefined;
  }

  #remove(queue: Queue, place: number, count: number, endedAt = this.#clock.now()): void {
    this.#requestCount -= queue.requests.splice(place, count).length;
    if (place === 0) queue.beganAt = endedAt;
    if (queue.requests.length === 0) this.#queues.delete(queue.key);
    queue.delayedReads.notify();
  }
}

function endOfTurn({ beganAt, requests }: Queue): number {
  return beganAt + (requests[0]?.turnMs ?? Infinity);
}
