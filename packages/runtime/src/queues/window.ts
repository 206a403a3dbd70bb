/** This much weight may always be in flight on one path. */
const weightMin = 1024 * 1024;
/** How long calls may queue further on, and how long they may be in flight in all, in milliseconds. */
const queuedMs = 500;
const flightMsMax = 1500;

/** Counts the windows that have calls in flight on the same links. They divide the least weight. */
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
 * Limits the calls in flight: to a fixed number, or else to as much as is served in half a second plus two
 * round trips. A window that is itself the bottleneck therefore grows with each round trip.
 */
export class CallWindow {
  readonly #countMax: number | undefined;
  readonly #path: SharedPath;
  #count = 0;
  #weight = 0;
  #weightMax = 0;
  #servedWeight = 0;
  #roundTripMs = Infinity;

  constructor(countMax: number | undefined, path: SharedPath = { userCount: 0 }) {
    this.#path = path;
    this.#countMax = countMax;
  }

  get isOpen(): boolean {
    return this.#countMax === undefined
      ? this.#weight < this.#weightMax || this.#weight * this.#path.userCount < weightMin
      : this.#count < this.#countMax;
  }

  start(weight: number, now: number): Flight {
    if (++this.#count === 1) this.#path.userCount += 1;
    this.#weight += weight;
    return { weight, startedAt: now, servedBefore: this.#servedWeight, isFirst: this.#count === 1 };
  }

  end({ weight, startedAt, servedBefore, isFirst }: Flight, isServed: boolean, now: number): void {
    if (--this.#count === 0) this.#path.userCount -= 1;
    this.#weight -= weight;
    if (!isServed) return;
    this.#servedWeight += weight;
    const tookMs = Math.max(1, now - startedAt);
    if (isFirst || tookMs < this.#roundTripMs) this.#roundTripMs = tookMs;
    const flightMs = Math.min(queuedMs + 2 * this.#roundTripMs, flightMsMax);
    const rate = (this.#servedWeight - servedBefore) / tookMs;
    this.#weightMax = rate * flightMs;
  }
}
