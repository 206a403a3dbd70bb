import { periodMs } from "./gauge.ts";

/** A time of at least so many milliseconds starts a survey. A handover needs a slightly larger gain. */
export const notableMs = 40;

/** For how long a group measures its links after something has changed, in milliseconds. */
const surveyMs = 6 * periodMs;

/** After how long it measures again although nothing has changed: with a slow member, and without. */
const restMs = { slow: 30_000, even: 600_000 };

/** Whether two times differ by so much that earlier comparisons no longer hold. */
export function hasChanged(ms: number, beforeMs: number): boolean {
  return Math.abs(ms - beforeMs) >= Math.max(notableMs, Math.min(ms, beforeMs));
}

/**
 * Says when a leader runs a *survey*, in which its voters measure their links and report. A fast group runs
 * none. A group that is always slow, such as one across regions, runs one only when its times change, and now
 * and then.
 *
 * Only time in which the leader takes ticks counts, so a group on a host goes on where it went idle.
 */
export class SurveySchedule {
  /** The times that the leader saw when the latest survey began. */
  #baseline: readonly number[] | undefined;
  /** Negative after the survey has ended. */
  #leftMs = -Infinity;
  /** For how long the survey has been running. */
  #ranMs = 0;

  get isRunning(): boolean {
    return this.#leftMs > 0;
  }

  /** Lets a survey run for at least `ms` from now. */
  run(ms: number = surveyMs): void {
    this.#leftMs = Math.max(this.#leftMs, ms);
  }

  /**
   * Lets a survey go on whose result is not clear yet, unless it has already run four times as long as usual.
   */
  prolong(): void {
    if (this.#ranMs < 4 * surveyMs) this.run(periodMs);
  }

  /**
   * `ms` have passed. `times` are all that the leader measures without a message, in a fixed order, with 0
   * for what it has not measured lately.
   */
  look(ms: number, times: readonly number[], hasSlowMembers: boolean): void {
    this.#leftMs -= ms;
    this.#ranMs = this.isRunning ? this.#ranMs + ms : 0;
    if (!hasSlowMembers && times.every((time) => time < notableMs)) {
      this.#baseline = undefined;
      return;
    }
    const baseline = this.#baseline;
    const isNew =
      baseline === undefined ||
      times.some((time, place) => time > 0 && hasChanged(time, baseline[place] ?? 0));
    if (!isNew && -this.#leftMs < (hasSlowMembers ? restMs.slow : restMs.even)) return;
    this.#baseline = times;
    this.#ranMs = 0;
    this.run();
  }
}
