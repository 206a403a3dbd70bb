// Decides when a leader runs a *health probe*: a stretch of usually 30 s in which it asks its voters for
// reports, and they time round trips to one another. A probe costs messages, so it is triggered by passive
// measurements, which cost none: the latencies of the leader's disk, state machine and event loop, and the time
// that each voter takes to acknowledge.
//
// A fast group runs no probe. A group that is always slow, such as one across regions, runs one only when those
// latencies change, and at long intervals. This has nothing to do with the probing of a follower's log in Raft.
import { periodMs } from "./gauge.ts";

/** A latency of at least so many milliseconds starts a probe. A handover needs a slightly larger gain, of 50 ms. */
export const probeThresholdMs = 40;

/** For how long a probe runs after something has changed, in milliseconds. The value is empirical. */
const probeMs = 6 * periodMs;

/**
 * The pause between probes while nothing changes, in milliseconds: if some member is slower than the others,
 * and if none is. The values are empirical.
 */
const pauseMs = { slow: 30_000, even: 600_000 };

/**
 * Whether two latencies differ so much that earlier comparisons no longer hold: by a factor of two, and
 * `probeThresholdMs`.
 */
export function hasChanged(ms: number, beforeMs: number): boolean {
  return Math.abs(ms - beforeMs) >= Math.max(probeThresholdMs, Math.min(ms, beforeMs));
}

/**
 * The schedule of one leader's health probes. Only time in which the leader takes ticks counts. So a group that
 * stops its ticks while it is idle, as on a host of many groups, later goes on where it stopped.
 */
export class HealthProbeSchedule {
  /** The latencies that the leader saw when the latest probe began. */
  #baseline: readonly number[] | undefined;
  /** The remaining time of the probe. After its end, this is negative, and counts the pause. */
  #leftMs = -Infinity;
  /** For how long the probe has been running. */
  #ranMs = 0;

  get isRunning(): boolean {
    return this.#leftMs > 0;
  }

  /** Lets a probe run for at least `ms` from now. */
  run(ms: number = probeMs): void {
    this.#leftMs = Math.max(this.#leftMs, ms);
  }

  /** Extends a probe whose result is not clear yet, unless it has already run four times as long as usual. */
  prolong(): void {
    if (this.#ranMs < 4 * probeMs) this.run(periodMs);
  }

  /**
   * Starts a probe if one is due, now that `ms` have passed. `times` are all the leader's passive measurements,
   * in a fixed order, with 0 for what it has not measured lately.
   */
  checkLatencies(ms: number, times: readonly number[], hasSlowMembers: boolean): void {
    this.#leftMs -= ms;
    this.#ranMs = this.isRunning ? this.#ranMs + ms : 0;
    if (!hasSlowMembers && times.every((time) => time < probeThresholdMs)) {
      this.#baseline = undefined;
      return;
    }
    const baseline = this.#baseline;
    const isNew =
      baseline === undefined ||
      times.some((time, place) => time > 0 && hasChanged(time, baseline[place] ?? 0));
    if (!isNew && -this.#leftMs < (hasSlowMembers ? pauseMs.slow : pauseMs.even)) return;
    this.#baseline = times;
    this.#ranMs = 0;
    this.run();
  }
}
