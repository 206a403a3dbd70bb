import type { Clock, Timer } from "../api/ports.ts";
import { type Routine, routinely } from "./routine.ts";

/** Something that must not wait forever. */
export interface Expiring {
  /** The deadline has passed. Called at most once, and not after `remove`. */
  onDeadline(): void;
}

/** Items that expire together, as a list in the order in which they were added. */
interface Bucket {
  readonly at: number;
  first: DeadlineKey | undefined;
  last: DeadlineKey | undefined;
}

/** Where a deadline is stored, so that `remove` can find it: a link in the list of its bucket. */
export interface DeadlineKey {
  readonly item: Expiring;
  /** Undefined once it has expired, or was removed. */
  bucket: Bucket | undefined;
  previous: DeadlineKey | undefined;
  next: DeadlineKey | undefined;
}

/** The longest delay that a timer supports, in milliseconds; for longer ones it is set again. */
const timerMsMax = 2 ** 31 - 1;

/**
 * The deadlines of all calls, with a single timer.
 *
 * Deadlines that are close together share a bucket, so that adding and removing one takes the same time
 * however many there are, and the number of buckets stays small. A call may expire late by 1/64 of its
 * timeout (at least 1 ms), but never early. The timer keeps the process alive while any is pending.
 */
export class Deadlines {
  readonly #clock: Pick<Clock, "now" | "setTimer">;
  readonly #resume: (work: () => void) => void;
  readonly #buckets = new Map<number, Bucket>();
  /** The bucket that was last added to. It alone is kept while empty: the next call is likely to need it. */
  #latest: Bucket | undefined;
  /** The timeout of the item that was last added. */
  #latestTimeoutMs = 0;
  #count = 0;
  #timer: Timer | undefined;
  /** When the timer fires. */
  #timerAt: number = Number.POSITIVE_INFINITY;
  readonly #routine: Routine = { until: () => (this.#count === 0 ? Infinity : this.#timerAt) };

  /** `resume` runs what the timer delayed, as a separate event. */
  constructor(clock: Pick<Clock, "now" | "setTimer">, resume: (work: () => void) => void) {
    this.#clock = clock;
    this.#resume = resume;
  }

  /** Adds `item`, to expire `timeoutMs` from `now`, which is the present time. */
  add(item: Expiring, timeoutMs: number, now: number = this.#clock.now()): DeadlineKey {
    const latest = this.#latest;
    const fits =
      latest !== undefined && timeoutMs === this.#latestTimeoutMs && now + timeoutMs <= latest.at;
    const bucket = fits ? latest : this.#bucketFor(timeoutMs, now);
    const key: DeadlineKey = { item, bucket, previous: bucket.last, next: undefined };
    if (bucket.last === undefined) bucket.first = key;
    else bucket.last.next = key;
    bucket.last = key;
    if (++this.#count === 1) this.#timer?.keepAlive?.(true);
    return key;
  }

  /** Removes what was added under `key`. Does nothing if it has expired, or was never added. */
  remove(key: DeadlineKey | undefined): void {
    if (key?.bucket === undefined) return;
    const { bucket, previous, next } = key;
    if (previous === undefined) bucket.first = next;
    else previous.next = next;
    if (next === undefined) bucket.last = previous;
    else next.previous = previous;
    key.bucket = undefined;
    key.previous = undefined;
    key.next = undefined;
    if (bucket.first === undefined && bucket !== this.#latest) this.#buckets.delete(bucket.at);
    if (--this.#count === 0) this.#timer?.keepAlive?.(false);
  }

  /** Removes everything, and stops the timer. */
  clear(): void {
    this.#setLatest(undefined);
    // This includes the bucket that is currently expiring, if any.
    for (const bucket of this.#buckets.values()) {
      while (bucket.first !== undefined) this.remove(bucket.first);
    }
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#timerAt = Number.POSITIVE_INFINITY;
  }

  #bucketFor(timeoutMs: number, now: number): Bucket {
    const widthMs = 2 ** (32 - Math.clz32(timeoutMs / 128));
    const key = Math.ceil((now + timeoutMs) / widthMs) * widthMs;
    const bucket = this.#buckets.get(key) ?? { at: key, first: undefined, last: undefined };
    this.#setLatest(bucket);
    this.#latestTimeoutMs = timeoutMs;
    this.#buckets.set(key, bucket);
    if (key < this.#timerAt) this.#arm(key, now);
    return bucket;
  }

  #setLatest(bucket: Bucket | undefined): void {
    const before = this.#latest;
    this.#latest = bucket;
    if (before !== undefined && before.first === undefined) this.#buckets.delete(before.at);
  }

  #arm(at: number, now: number): void {
    this.#timer?.cancel();
    this.#timerAt = at;
    const delayMs = Math.min(Math.max(0, at - now), timerMsMax);
    this.#timer = this.#clock.setTimer(delayMs, () => this.#resume(() => this.#fire()));
    routinely(this.#timer, this.#routine);
  }

  #fire(): void {
    const now = this.#clock.now();
    this.#setLatest(undefined);
    let earliest = Number.POSITIVE_INFINITY;
    const due: number[] = [];
    for (const key of this.#buckets.keys()) {
      if (key <= now) due.push(key);
      else if (key < earliest) earliest = key;
    }
    // Reset before anything expires, so that a deadline added meanwhile can set an earlier timer.
    this.#timer = undefined;
    this.#timerAt = Number.POSITIVE_INFINITY;
    if (earliest !== Number.POSITIVE_INFINITY) this.#arm(earliest, now);
    due.sort((a, b) => a - b);
    for (const key of due) this.#expire(key);
  }

  #expire(at: number): void {
    // Expiring one item may remove others from the bucket, or clear everything, so take them one at a time.
    const bucket = this.#buckets.get(at);
    while (bucket?.first !== undefined) {
      const { item } = bucket.first;
      this.remove(bucket.first);
      item.onDeadline();
    }
  }
}
