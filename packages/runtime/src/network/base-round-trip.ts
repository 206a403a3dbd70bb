/** When a round trip began, how long it took, and how much travelled in each direction meanwhile. */
export interface RoundTrip {
  readonly atMs: number;
  readonly ms: number;
  readonly flightBytes: number;
  readonly opposingBytes: number;
}

/**
 * The longest round trip that is put down to a change of the path, in milliseconds. The value is empirical.
 * `window.test.ts` fails with a quarter of this value.
 */
const longPathMsMax = 500;

/**
 * The shortest of so many round trips without a load is taken for the present base round trip. The value is
 * empirical.
 */
const lightCountMax = 16;

/**
 * Estimates the *base round trip* to a peer, the one without any queue: BaseRTT in TCP Vegas, or min_rtt in BBR.
 * `SendWindow` needs it to tell a long link from a full one. Every shorter round trip lowers the estimate. Unlike
 * BBR's, the estimate does not expire. A longer round trip raises it only if there is a sign that the path has
 * changed, because a queue looks the same.
 */
export class BaseRoundTrip {
  readonly #bytesMin: number;
  readonly #intervalMs: number;
  #ms = Number.POSITIVE_INFINITY;
  /** The shortest round trip since the estimate was last renewed, and how many of them had no load. */
  #recentMsMin = Number.POSITIVE_INFINITY;
  #lightCount = 0;
  /** The first of a series of late round trips that took about equally long. */
  #firstLate: RoundTrip | undefined;

  /** `bytesMin` is the smallest window. A round trip is late if it exceeds the estimate by `intervalMs`. */
  constructor(limits: { readonly bytesMin: number; readonly intervalMs: number }) {
    this.#bytesMin = limits.bytesMin;
    this.#intervalMs = limits.intervalMs;
  }

  /** The estimate in milliseconds, which is infinite before the first round trip. */
  get ms(): number {
    return this.#ms;
  }

  /** Records a round trip. `wasLoaded` says whether it carried enough for the peer to confirm it at once. */
  onRoundTrip(trip: RoundTrip, wasLoaded: boolean): void {
    this.#ms = Math.min(this.#ms, trip.ms);
    this.#recentMsMin = Math.min(this.#recentMsMin, trip.ms);
    if (8 * (trip.flightBytes + trip.opposingBytes) < this.#bytesMin) this.#onLight();
    if (wasLoaded) this.#onLoaded(trip);
  }

  /** Raises the estimate to `ms`, because `trip` was late although the window cannot shrink any further. */
  onLateAtSmallest(trip: RoundTrip, ms: number): void {
    if (trip.ms <= longPathMsMax) this.#ms = ms;
  }

  /** Renews the estimate. One that is too short would starve this side once data flows in both directions. */
  #onLight(): void {
    if (++this.#lightCount < lightCountMax) return;
    if (this.#recentMsMin <= longPathMsMax) this.#ms = this.#recentMsMin;
    this.#recentMsMin = Number.POSITIVE_INFINITY;
    this.#lightCount = 0;
  }

  /** A queue grows with the data in flight. So a delay that is the same for half the data is distance. */
  #onLoaded(trip: RoundTrip): void {
    const first = this.#firstLate;
    if (trip.ms <= this.#ms + this.#intervalMs || trip.ms > longPathMsMax) {
      this.#firstLate = undefined;
    } else if (first === undefined || Math.abs(trip.ms - first.ms) > first.ms / 8) {
      this.#firstLate = trip;
    } else if (this.#hasHalfTheData(trip, first) || this.#hasHalfTheData(first, trip)) {
      // One pause of a process may have delayed two round trips that overlap.
      if (trip.atMs >= first.atMs + first.ms) this.#ms = Math.min(trip.ms, first.ms);
    }
  }

  /** Either direction may have the queue, so the data must halve in both, unless the peer sent little. */
  #hasHalfTheData(one: RoundTrip, other: RoundTrip): boolean {
    const opposingBytesMax = Math.max(other.opposingBytes / 2, 0.75 * this.#bytesMin);
    return one.flightBytes <= other.flightBytes / 2 && one.opposingBytes <= opposingBytesMax;
  }
}
