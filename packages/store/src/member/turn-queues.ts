import { type Clock, type Scope, WaitQueue } from "@quorate/runtime";
import type { ByteString } from "../model/bytes.ts";
import type { TurnRequest, TurnState } from "../model/turns.ts";

/** The most requests in all queues together. Further updates compete without a turn. */
const requestCountMax = 16_384;
/** The longest that one read waits, in milliseconds. A client would take a silent member for dead. */
const waitMsMax = 1000;

interface Queue {
  readonly key: ByteString;
  /** The first of these has the turn. */
  readonly requests: TurnRequest[];
  /** When that turn began, by this member's clock. */
  beganAt: number;
  readonly readers: WaitQueue;
}

/**
 * For each contended key, the updates that wait for their turn. Every member sees the same requests in
 * the log, and ends overdue turns by its own clock. The queues are advice, and no part of the state: where
 * members disagree, two updates compete for the key, or one waits for a turn that nobody uses.
 */
export class TurnQueues {
  readonly #clock: Pick<Clock, "now">;
  readonly #queues = new Map<ByteString, Queue>();
  #requestCount = 0;

  constructor(clock: Pick<Clock, "now">) {
    this.#clock = clock;
  }

  /** Call this when a transaction with `request` has been applied. */
  onRequest(request: TurnRequest, hasWritten: boolean): void {
    const queue = this.#current(request.key);
    const place = queue?.requests.findIndex(({ id }) => id === request.id) ?? -1;
    if (queue === undefined || place < 0) {
      if (!hasWritten && request.turnMs > 0) this.#add(request);
    } else if (request.turnMs === 0) this.#remove(queue, place, 1);
    else if (hasWritten) {
      // The earlier turns are over too, which a member that catches up cannot tell from its clock.
      this.#remove(queue, 0, place + 1);
    }
  }

  /** Returns where the update `id` stands, or undefined if `key` has no queue. */
  stateOf(key: ByteString, id: number | undefined): TurnState | undefined {
    const queue = this.#queues.size === 0 ? undefined : this.#current(key);
    if (queue === undefined) return undefined;
    const place = id === undefined ? -1 : queue.requests.findIndex((one) => one.id === id);
    if (place < 0) return "outside";
    return place === 0 ? "own" : "waiting";
  }

  /** Waits while the update `id` is behind others, but for no more than half of the time that is left. */
  async untilTurn(key: ByteString, id: number, scope: Scope): Promise<void> {
    const lastAt = this.#clock.now() + Math.min(waitMsMax, scope.leftMs / 2);
    while (this.stateOf(key, id) === "waiting" && scope.isRunning) {
      const [queue, now] = [this.#queues.get(key), this.#clock.now()];
      if (queue === undefined || now >= lastAt) return;
      const ms = Math.max(1, Math.ceil(Math.min(lastAt, endOfTurn(queue)) - now));
      await scope.within(ms, (resolve, reject) => queue.readers.add(() => true, resolve, reject));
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
      this.#queues.set(key, { key, requests: [request], beganAt, readers: new WaitQueue() });
    } else queue.requests.push(request);
  }

  /** Looks at another queue each time, so that abandoned ones go away without a timer. */
  #sweep(): void {
    const [key] = this.#queues.keys();
    const queue = key === undefined ? undefined : this.#current(key);
    if (queue === undefined) return;
    this.#queues.delete(queue.key);
    this.#queues.set(queue.key, queue);
  }

  /** Returns the queue of `key` without the turns that are overdue, unless it is empty then. */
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
    queue.readers.notify();
  }
}

function endOfTurn({ beganAt, requests }: Queue): number {
  return beganAt + (requests[0]?.turnMs ?? Infinity);
}
