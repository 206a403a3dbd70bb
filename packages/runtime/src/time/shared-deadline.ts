import type { Clock } from "../api/ports.ts";
import type { DeadlineKey, Deadlines, Expiring } from "./deadlines.ts";

/**
 * One deadline for the calls of one loop iteration that have the same timeout, in whole milliseconds. Their time runs from `start`,
 * which comes after all of them: so the clock is read once, and none expires early.
 */
export class SharedDeadline<Call> implements Expiring {
  /** The longest timeout of the calls. */
  timeoutMs: number;
  /** When the time is over, on the replica's clock; infinite before `start`. */
  at: number = Number.POSITIVE_INFINITY;
  readonly #deadlines: Deadlines;
  readonly #onExpired: (call: Call) => void;
  readonly #calls: Call[];
  #pendingCount = 1;
  #key: DeadlineKey | undefined;

  /** `onExpired` is called for `first` and all that are added, even those that have ended, unless all have. */
  constructor(
    deadlines: Deadlines,
    timeoutMs: number,
    onExpired: (call: Call) => void,
    first: Call,
  ) {
    this.#deadlines = deadlines;
    this.timeoutMs = timeoutMs;
    this.#onExpired = onExpired;
    this.#calls = [first];
  }

  /** Whether a new call with `timeoutMs` may share this deadline. If so, the deadline is not too early for it. */
  covers(timeoutMs: number): boolean {
    if (this.#key !== undefined || this.#pendingCount === 0) return false;
    if (Math.ceil(timeoutMs) !== Math.ceil(this.timeoutMs)) return false;
    if (timeoutMs > this.timeoutMs) this.timeoutMs = timeoutMs;
    return true;
  }

  /** Adds `call`, which this deadline covers, or which was a part of a pending one. */
  add(call: Call): void {
    this.#calls.push(call);
    this.#pendingCount++;
  }

  /** Lets the time run, unless it does already, or all calls have ended. */
  start(clock: Clock): void {
    if (this.#key !== undefined || this.#pendingCount === 0) return;
    const now = clock.now();
    this.at = now + this.timeoutMs;
    this.#key = this.#deadlines.add(this, this.timeoutMs, now);
  }

  /** Notes that one of the calls that share this deadline has ended. */
  leave(): void {
    if (--this.#pendingCount === 0) this.#deadlines.remove(this.#key);
  }

  onDeadline(): void {
    for (const call of this.#calls) this.#onExpired(call);
  }
}
