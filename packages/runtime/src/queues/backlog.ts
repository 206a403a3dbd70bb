const mebi = 1024 * 1024;

/** The weight of a backlog at which every further call is refused, whatever its timeout. */
const weightMax = 2048 * mebi;
/** A rate says something about the capacity only while this much is pending, and calls take this long. */
const saturated = { weight: 4 * mebi, ms: 1000 };
/** A rate is measured for at least the first of these times, and forgets what is older than the second. */
const measuredMs = { min: 500, max: 4000 };
/** A longer pause between two answers counts only as this many milliseconds, since it may be an election. */
const gapMsMax = 250;
/** While calls are being refused, a backlog holds at most this many milliseconds, so that it is soon gone. */
const overloadedMsMax = 3750;
/** An overload is over when no call has been refused for this many milliseconds. */
const calmMs = 1000;

/** Returns the weight of a call with `bytes` of data, which is roughly the memory that the call takes. */
export function weightOf(bytes: number): number {
  return bytes + 1024;
}

/**
 * Counts the pending calls of one caller, and predicts whether another call would end in time. It predicts
 * only after a large backlog has been served slowly for a while. So it accepts all of a sudden burst, and
 * never takes the rate of a light load for the capacity.
 */
export class Backlog {
  #count = 0;
  #weight = 0;
  /** What was served during the last `#servedMs` milliseconds of saturation. */
  #servedCount = 0;
  #servedWeight = 0;
  #servedMs = 0;
  #servedAt = 0;
  /** When the most patient of the calls that were refused lately was refused, and its timeout. */
  #refusedAt = -Infinity;
  #refusedMs = 0;

  /** Whether calls have been queueing for long enough to know the rate at which they are served. */
  get isSaturated(): boolean {
    return this.#servedMs >= measuredMs.min;
  }

  /** Whether a new call with `timeoutMs`, which may be `Infinity`, should wait behind the pending ones. */
  hasTimeFor(timeoutMs: number, now: number): boolean {
    if (this.#weight >= weightMax) return false;
    if (!this.isSaturated) return true;
    // The bottleneck may be the number of calls or their size, so the more hopeful prediction counts.
    const ratio = Math.min(this.#count / this.#servedCount, this.#weight / this.#servedWeight);
    const isOverloaded = this.isOverloadedFor(timeoutMs, now);
    return ratio * this.#servedMs < Math.min(timeoutMs, isOverloaded ? overloadedMsMax : Infinity);
  }

  /** Whether a call with at least `timeoutMs` was refused a moment ago. */
  isOverloadedFor(timeoutMs: number, now: number): boolean {
    return now - this.#refusedAt < calmMs && timeoutMs <= this.#refusedMs;
  }

  /** Notes that there was no time for a call with `timeoutMs`. Calls with more time may still wait. */
  onRefused(timeoutMs: number, now: number): void {
    if (now - this.#refusedAt < calmMs && timeoutMs < this.#refusedMs) return;
    this.#refusedAt = now;
    this.#refusedMs = timeoutMs;
  }

  add(weight: number): void {
    this.#count += 1;
    this.#weight += weight;
  }

  /** Removes a call that was refused, or has timed out. */
  drop(weight: number): void {
    this.#count -= 1;
    this.#weight -= weight;
    if (this.#weight < saturated.weight) this.#scale(0);
  }

  /** Removes a call that was added at `addedAt`, and has been served. */
  complete(weight: number, addedAt: number, now: number): void {
    if (now - addedAt < saturated.ms) this.#scale(0);
    else {
      if (this.#servedCount > 0) this.#servedMs += Math.min(now - this.#servedAt, gapMsMax);
      this.#servedAt = now;
      this.#servedCount += 1;
      this.#servedWeight += weight;
      if (this.#servedMs > measuredMs.max) this.#scale(0.5);
    }
    this.drop(weight);
  }

  #scale(factor: number): void {
    this.#servedCount *= factor;
    this.#servedWeight *= factor;
    this.#servedMs *= factor;
  }
}
