import type { LogIndex } from "@quorate/core";
import type { Clock } from "../api/ports.ts";
import type { ClockTrust } from "../options/read-lease.ts";

/** A moment, according to both clocks of a process, in milliseconds. */
export interface Moment {
  readonly now: number;
  readonly wall: number;
  /** How often all evidence had been invalidated by then. */
  readonly era: number;
}

/** A confirmed read index (thesis §6.4). */
export interface Fact {
  /** When it was requested, at the latest. */
  readonly began: Moment;
  /** A state that has been applied up to here contains every write acknowledged before `began`. */
  readonly index: LogIndex;
}

/** The latest fact, and an upper bound for its age. */
export interface AgedFact {
  readonly index: LogIndex;
  /** At most this much true time has passed since `began`, in milliseconds. */
  readonly ageMs: number;
}

/**
 * What this node knows for certain about the recent past: the latest confirmed read index, and its age.
 *
 * The age is an upper bound in true time. A clock that is slow by `driftMax` shows too little. On a machine
 * that was suspended, the monotonic clock may not show that time at all; but the time of day continues, so
 * the two clocks then differ. A difference of up to `partingMsMax` is tolerated and added to the age twice,
 * because a clock with whole milliseconds hides a little, and so does one that is being corrected gradually.
 * A larger difference invalidates everything that began before it was noticed.
 *
 * What no program can detect is a machine that stops together with all its clocks, such as a virtual machine
 * that is migrated without being told. Where that can happen, reads must not rely on time.
 */
export class ReadIndexCache {
  readonly #clock: Clock;
  readonly #trust: ClockTrust;
  #fact: Fact | undefined;
  /** How often all evidence has been invalidated. Only what began since the last time counts. */
  #era = 0;

  constructor(clock: Clock, trust: ClockTrust) {
    this.#clock = clock;
    this.#trust = trust;
  }

  moment(): Moment {
    return { now: this.#clock.now(), wall: this.#clock.wall(), era: this.#era };
  }

  /** Records a fact, unless a newer one is known. */
  note(fact: Fact): void {
    if (fact.began.era !== this.#era) return;
    if (this.#fact === undefined || fact.began.now > this.#fact.began.now) this.#fact = fact;
  }

  /** The process was paused: nothing that began before now counts any more. */
  onPause(): void {
    this.#fact = undefined;
    this.#era++;
  }

  /** The latest fact, if there is one and the clocks can bound its age. */
  newest(): AgedFact | undefined {
    if (this.#fact === undefined) return undefined;
    const { began, index } = this.#fact;
    const ageMs = this.ageMsOf(began);
    return ageMs === Infinity ? undefined : { index, ageMs };
  }

  /** At most this much true time has passed since `began`. Infinite if the clocks cannot tell. */
  ageMsOf(began: Moment): number {
    if (began.era !== this.#era) return Infinity;
    const { driftMax, partingMsMax } = this.#trust;
    const passedMs = this.#clock.now() - began.now;
    if (Math.abs(this.#clock.wall() - began.wall - passedMs) > partingMsMax) {
      this.onPause();
      return Infinity;
    }
    return passedMs / (1 - driftMax) + 2 * partingMsMax;
  }
}
