/** The end of a process that may have left leases behind, or the moment in which its application hung. */
export interface Death {
  readonly process: string;
  readonly atMs: number;
  /** When another process had long enough had proof of it, or it revoked its leases; else `Infinity`. */
  provenMs: number;
  /** Whether the process lived on, so that nobody could prove it gone. */
  readonly isHang?: boolean;
  /** Whether it was an exit that could give back all claims and leases in a moment. */
  isOrderly?: boolean;
}

interface Span {
  readonly fromMs: number;
  /** `Infinity` while it lasts. */
  untilMs: number;
}

/** How long a group may take to elect a leader, and its users to repeat the calls that were lost. */
export const recoveryMs = 7000;

/**
 * What the world has done to a service, and so what can be asked of it. Deploys and short blocks of the
 * event loop are ordinary, and by themselves exempt the service from no check. All times are the world's.
 */
export class Conditions {
  readonly now: () => number;
  readonly deaths: Death[] = [];
  /** The versions that may be in force: two while a deploy replaces one by the other. */
  versions: readonly number[] = [1];
  /** About how long a write takes, if the world is slow; otherwise 0. */
  callMs = 0;
  /** When a member last called for an election. */
  electionMs: number = -Infinity;
  /** When a member last called for an election because the previous one had produced no leader. */
  secondElectionMs: number = -Infinity;
  /** When the latest block of an event loop ends. */
  blockEndMs: number = -Infinity;
  /** By how much the time of day of a machine may be wrong without anybody having set it. */
  skewMs: number;
  /** How much time slow clocks may have lost. */
  driftMs = 0;
  /** Whether the time of day of any machine has been set wrong. */
  wasTimeSet = false;
  /** Whether discovery has ever named a process of another cluster. */
  hadStrangers = false;
  /** Whether the disks of members may be stuck now. */
  hasFaultyDisks = false;
  /** The outages in which a group began, or there were several. */
  readonly #regroupings = new Set<Span>();
  readonly #outages: Span[] = [];
  readonly #slowSpans: Span[] = [];
  /** The `callMs` of each of those spans. */
  readonly #slowCallsMs: number[] = [];
  readonly #wrongTimes: Span[] = [];
  /** When the last outage ended that a process lived through, and in which it may have lost leases. */
  #survivedMs = -Infinity;

  constructor(now: () => number, skewMs: number) {
    this.skewMs = skewMs;
    this.now = now;
  }

  /** Until the returned function is called, some process cannot count on a majority, or on its clock. */
  beginOutage(): (hasSurvivors: boolean) => void {
    const end = this.#begin(this.#outages);
    return (hasSurvivors) => {
      end();
      if (hasSurvivors) this.#survivedMs = this.now();
    };
  }

  /** Notes that a group has begun in the current outage, or that there are several. */
  regrouped(): void {
    for (const span of this.#outages) if (span.untilMs === Infinity) this.#regroupings.add(span);
  }

  /** Until the returned function is called, writes take about `callMs`. */
  beginSlowness(callMs: number): () => void {
    const end = this.#begin(this.#slowSpans);
    this.#slowCallsMs.push(callMs);
    this.callMs = callMs;
    return () => {
      end();
      this.callMs = 0;
    };
  }

  /** Notes that some clocks will lose `ms`, which leaves their time of day behind too. */
  drifted(ms: number): void {
    this.driftMs += ms;
    this.skewMs += ms;
  }

  /** Until the returned function is called, no majority of the members has the right time of day. */
  beginWrongTime(): () => void {
    return this.#begin(this.#wrongTimes);
  }

  /** When the last outage ended; `Infinity` during one. */
  get outageEndMs(): number {
    return Math.max(0, ...this.#outages.map(({ untilMs }) => untilMs));
  }

  hadOutage(fromMs: number, untilMs: number = this.now()): boolean {
    return overlaps(this.#outages, fromMs, untilMs);
  }

  /** When the service first had a majority, or `Infinity` until then. */
  get startedMs(): number {
    return this.#outages[0]?.untilMs ?? 0;
  }

  hadRegrouping(fromMs: number, untilMs: number = this.now()): boolean {
    return overlaps([...this.#regroupings], fromMs, untilMs);
  }

  wasSlow(fromMs: number, untilMs: number = this.now()): boolean {
    return overlaps(this.#slowSpans, fromMs, untilMs);
  }

  /** The greatest `callMs` since `fromMs`. */
  callMsSince(fromMs: number): number {
    const isRecent = (place: number): boolean => (this.#slowSpans[place]?.untilMs ?? 0) >= fromMs;
    return Math.max(0, ...this.#slowCallsMs.filter((_, place) => isRecent(place)));
  }

  hadWrongTime(fromMs: number, untilMs: number = this.now()): boolean {
    return overlaps(this.#wrongTimes, fromMs, untilMs);
  }

  hadDeath(fromMs: number, untilMs: number = this.now()): boolean {
    return this.deaths.some(({ atMs }) => atMs >= fromMs && atMs <= untilMs);
  }

  /** Like `hadDeath`, but only for deaths that may take with them a slot that has not begun. */
  hadAbruptDeath(fromMs: number, untilMs: number): boolean {
    return this.deaths.some(
      ({ atMs, isOrderly }) => isOrderly !== true && atMs >= fromMs && atMs <= untilMs,
    );
  }

  /** From when the group works, and the leases of `ttlMs` are over that `deaths` or an outage have left. */
  clearFromMs(ttlMs: number, deaths: readonly Death[] = this.deaths): number {
    const ends = deaths.map(({ atMs, provenMs }) => Math.min(provenMs, this.#endOf(atMs, ttlMs)));
    return Math.max(this.outageEndMs + recoveryMs, this.#survivedMs + recoveryMs + ttlMs, ...ends);
  }

  /** When a lease is over that was last renewed at `renewedMs`, if every outage gives it its whole time. */
  #endOf(renewedMs: number, ttlMs: number): number {
    let endMs = renewedMs + ttlMs;
    for (const { fromMs, untilMs } of this.#outages) {
      if (fromMs <= endMs + recoveryMs) endMs = Math.max(endMs, untilMs + recoveryMs + ttlMs);
    }
    return endMs;
  }

  #begin(spans: Span[]): () => void {
    const span = { fromMs: this.now(), untilMs: Infinity };
    spans.push(span);
    return () => {
      span.untilMs = this.now();
    };
  }
}

function overlaps(spans: readonly Span[], fromMs: number, untilMs: number): boolean {
  return spans.some((span) => span.fromMs <= untilMs && span.untilMs >= fromMs);
}
