import { weightOf } from "./backlog.ts";

/** This much weight may be in flight on one path, whatever rate was measured. */
const weightMin = 1024 * 1024;
/** On a path that has proved narrow, at most this much of that weight may be data. */
const narrowBytes = 64 * 1024;
/** A path counts as narrow until its window has not been full for this many milliseconds. */
const calmMs = 2000;
/** How long calls may queue further on, in milliseconds. */
const queuedMs = 500;

/** Counts the windows that have calls in flight on the same links. They share `weightMin`. */
export interface SharedPath {
  userCount: number;
}

/** What a window remembers of a call in flight. */
export interface Flight {
  readonly weight: number;
  readonly startedAt: number;
  /** The weight of all calls that had been served when this call started. */
  readonly servedBefore: number;
  /** Whether no other call was in flight, so that this call shows the delay without a queue. */
  readonly isFirst: boolean;
}

/**
 * Limits the calls in flight: to a fixed number, or else to as much as is served in half a second plus up
 * to two round trips. A window that is itself the bottleneck therefore grows with each round trip.
 */
export class CallWindow {
  readonly #countMax: number | undefined;
  readonly #path: SharedPath;
  #count = 0;
  #weight = 0;
  #weightMax = 0;
  #servedWeight = 0;
  #roundTripMs = Infinity;
  #isNarrow = false;
  #fullAt = -Infinity;

  constructor(countMax: number | undefined, path: SharedPath = { userCount: 0 }) {
    this.#path = path;
    this.#countMax = countMax;
  }

  get isOpen(): boolean {
    if (this.#countMax !== undefined) return this.#count < this.#countMax;
    if (this.#weight < this.#weightMax) return true;
    const { userCount } = this.#path;
    const bytes = this.#weight - this.#count * weightOf(0);
    if (this.#isNarrow && bytes * userCount >= narrowBytes) return false;
    return this.#weight * userCount < weightMin;
  }

  /** Whether the window has been full lately. */
  wasFull(now: number): boolean {
    return now - this.#fullAt < calmMs;
  }

  start(weight: number, now: number): Flight {
    this.#isNarrow &&= this.wasFull(now);
    if (++this.#count === 1) this.#path.userCount += 1;
    this.#weight += weight;
    return { weight, startedAt: now, servedBefore: this.#servedWeight, isFirst: this.#count === 1 };
  }

  end({ weight, startedAt, servedBefore, isFirst }: Flight, isServed: boolean, now: number): void {
    if (!this.isOpen) this.#fullAt = now;
    if (--this.#count === 0) this.#path.userCount -= 1;
    this.#weight -= weight;
    const tookMs = Math.max(1, now - startedAt);
    if (isServed) {
      this.#servedWeight += weight;
      if (isFirst || tookMs < this.#roundTripMs) this.#roundTripMs = tookMs;
    }
    const roundTripMs = this.#roundTripMs === Infinity ? 0 : this.#roundTripMs;
    const flightMs = queuedMs + roundTripMs + Math.min(roundTripMs, queuedMs);
    // A call that has timed out counts too, since its bytes may still fill the path.
    if (tookMs > flightMs + queuedMs) this.#isNarrow = true;
    else if (!isServed) return;
    const rate = (this.#servedWeight - servedBefore) / tookMs;
    this.#weightMax = rate * flightMs;
  }
}
