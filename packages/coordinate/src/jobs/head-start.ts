import { countSinceFailure, historyWith } from "./history.ts";
import type { JobMove } from "./moves.ts";
import { type Heartbeat, type JobState, never } from "./records.ts";
import type { JobSettings } from "./settings.ts";

/** The head start, in milliseconds. It exceeds the usual differences between clocks and between round trips. */
const headStartMs = 500;

/**
 * Lets the other processes claim first after a run of this process has failed. The cause may lie in this
 * process, and the process that has won one claim usually wins the next one too.
 *
 * The process whose failure is the oldest does not wait. So a job that fails everywhere is not delayed.
 */
export class HeadStart {
  /** For how long this process lets the others claim first, in milliseconds. */
  ms = 0;
  /** When the move that `holds` has last held back may be made, by the monotonic clock. */
  endsAt: number = Infinity;
  readonly #job: JobSettings;
  #slot: number | undefined;

  constructor(job: JobSettings) {
    this.#job = job;
  }

  /** Sets `ms`. `others` are the other processes that may claim. */
  update(state: JobState, others: readonly Heartbeat[]): void {
    const history = historyWith(state);
    const own = countSinceFailure(history, this.#job.process);
    const isBehind = others.some(({ process }) => countSinceFailure(history, process) > own);
    this.ms = isBehind ? headStartMs : 0;
  }

  /**
   * The head start for a retry that is due at `time` of the wall clock. A slot that waits for a retry is not
   * finished, so the head start takes at most half of the time after which a later slot would be skipped or
   * missed.
   */
  retryMs(state: JobState, time: number): number {
    const { overlap, slotAfter, lateMsMax } = this.#job;
    if (this.ms === 0 || overlap === "allow") return this.ms;
    const lostAt = overlap === "skip" ? (slotAfter(time) ?? never) : state.nextSlot + lateMsMax;
    return Math.max(0, Math.min(this.ms, (lostAt - time) / 2));
  }

  /**
   * Whether `move` claims a first attempt, and must still wait. The wait takes at most half of the time after
   * which the slot would be missed.
   */
  holds(state: JobState, move: JobMove, now: number, time: number): boolean {
    if (this.ms === 0) return false;
    const claim = move.state.open.find(
      (one) => one.outcome === "running" && !state.open.includes(one),
    );
    if (claim?.attempt !== 1) return false;
    if (claim.slot !== this.#slot) {
      this.#slot = claim.slot;
      this.endsAt = now + Math.min(this.ms, (state.nextSlot + this.#job.lateMsMax - time) / 2);
    }
    return now < this.endsAt;
  }
}
