// Tells a voter that stalls more than its peers from one that has had bad luck. A *stall* is a run of
// measurements, such as writes to a disk, that take much longer than usual. Equal disks stall at random, so
// over a few seconds one of them always looks worst. Stalls are therefore summed with exponential decay over
// minutes, and a voter's stalls count against it only beyond a margin for chance.
//
// The properties of `Stalls` are keys of the JSON in `messages.ts`, and must not be renamed.
/**
 * A difference between latencies matters if it is at least this factor, and this many milliseconds. The values
 * are empirical.
 */
const gainFactor = 3;
const gainMsMin = 50;

/**
 * The time constant of the decay: a stall's weight falls to 1/e in this many milliseconds. The value is
 * empirical.
 */
const fadingMs = 300_000;

/**
 * Chance can give one of equal voters this many stalls more than its share. Of two such voters, a given one
 * gets twelve in a row once in 4096 times.
 */
const chanceCount = 12;

/** Whether `ms` is so much less than `thanMs` that the difference matters. */
export function isMuchLess(ms: number, thanMs: number): boolean {
  return thanMs >= gainFactor * ms && thanMs - ms >= gainMsMin;
}

/** The stalls of the last few minutes. */
export interface Stalls {
  /**
   * The length of the observation in milliseconds, with the same decay as the stalls. Absent in the reports of
   * versions up to 0.8.0, which do not count stalls.
   */
  readonly watchedMs?: number | undefined;
  /** How many there were, and how long they took together. Both are left out if there were none. */
  readonly stallCount?: number | undefined;
  readonly stalledMs?: number | undefined;
}

/**
 * Whether the first stalls are so much worse than `other` that chance cannot explain it. Only the time counts
 * in which both voters were observed, so one that has just restarted does not make the others look bad.
 */
export function areWorse(
  { watchedMs = 0, stallCount = 0, stalledMs = 0 }: Stalls,
  other: Stalls,
): boolean {
  const otherWatchedMs = other.watchedMs ?? watchedMs;
  const count = stallCount * Math.min(1, otherWatchedMs / watchedMs);
  const leastShare = ((1 - chanceCount / count) * stalledMs) / watchedMs;
  const otherShare = (other.stalledMs ?? 0) / otherWatchedMs;
  return count >= chanceCount && leastShare >= gainFactor * otherShare;
}

/** Adds up stalls, with exponential decay. */
export class StallMeter {
  readonly #beganAt: number;
  #count = 0;
  #stalledMs = 0;
  #fadedAt: number;
  /** When the latest measurement that met a stall has ended. */
  #stalledUntil = -Infinity;

  constructor(beganAt: number) {
    this.#beganAt = this.#fadedAt = beganAt;
  }

  /**
   * A measurement of `ms` has met a stall. It `isNew` unless the measurement before has met it too. Where many
   * groups share a disk, many writes are under way at once, so time that was already counted is left out.
   */
  add(ms: number, isNew: boolean, now: number): void {
    this.#fade(now);
    const uncountedMs = now - this.#stalledUntil;
    this.#count += Number(isNew && ms <= uncountedMs);
    this.#stalledMs += Math.min(ms, uncountedMs);
    this.#stalledUntil = now;
  }

  stalls(now: number): Stalls {
    this.#fade(now);
    const watchedMs = Math.round(fadingMs * (1 - Math.exp((this.#beganAt - now) / fadingMs)));
    const stallCount = Math.round(this.#count);
    if (stallCount === 0) return { watchedMs };
    return { watchedMs, stallCount, stalledMs: Math.round(this.#stalledMs) };
  }

  #fade(now: number): void {
    const share = Math.exp((this.#fadedAt - now) / fadingMs);
    this.#count *= share;
    this.#stalledMs *= share;
    this.#fadedAt = now;
  }
}
