import type { Ticks } from "@quorate/core";

/** How far clocks are trusted. */
export interface ClockTrust {
  /** The largest error in the rate of a clock, as a fraction of true time: at least 0, below 1. */
  readonly driftMax: number;
  /**
   * How far the monotonic clock and the time of day may drift apart, in milliseconds, before one of them is
   * assumed to have stopped or to have been set.
   */
  readonly partingMsMax: number;
}

/** What the length of a lease depends on. The first three must be the same on every node. */
export interface LeaseTerms {
  readonly tickMs: number;
  readonly electionTimeoutTicks: Ticks;
  /** How many missed ticks a node makes up for at once, at most. */
  readonly tickCatchUpMax: number;
  /** How much a clock may be slow or fast, as a fraction of true time. */
  readonly clockDriftMax: number;
}

/**
 * The length of a lease, in milliseconds of true time: for this long after the start of a round of
 * heartbeats that a majority answered, no other leader can have been elected, unless this one asked for it
 * (thesis §6.4.1). Zero or less if the election timeout is too short for a lease.
 *
 * With `leaseReads`, a node that heard from a leader grants no vote before it has counted E =
 * `electionTimeoutTicks` ticks since then, whatever it learns meanwhile, and even if it is restarted. No
 * leader can get a majority without one of the nodes that answered, so the question is when the first of
 * these may have counted E ticks. Say that it received the heartbeat at h, which is after the round began,
 * and counts by its own clock:
 *
 * - Ticks that were due before h may be counted after it: at most C = `tickCatchUpMax` of them, because a
 *   late ticker skips the rest.
 * - The first tick after h may be due at once, depending on its phase. From then on, one is due every
 *   `tickMs`; late ones are counted later, never earlier. So within a time s after h, at most C + 1 + s /
 *   `tickMs` ticks are counted.
 *
 * Counting E ticks therefore takes at least (E − C − 1) · `tickMs` by its clock, and at least 1 / (1 +
 * drift) of that in true time if the clock is fast. A clock that stands still, a pause or a full disk only
 * make it longer. Errors of the leader's own clock are included in the age of its evidence: see
 * `ReadIndexCache`.
 *
 * Configuration changes do not shorten it. A majority that confirmed a round under one configuration shares
 * a node with every majority of the next one. A node that uses the configuration after that has the entry
 * that introduced it. This leader proposed that entry only after it had applied the next configuration, and
 * so after the round began. The node has therefore heard from this leader since then, and campaigns no
 * sooner than E ticks later.
 *
 * A leadership transfer invalidates all of this: others vote at once for the node that was asked to
 * campaign, and the request may arrive late, after the transfer was given up. So after starting a transfer,
 * a leader has no lease until the end of its term.
 */
export function leaseMsOf(terms: LeaseTerms): number {
  const { tickMs, electionTimeoutTicks, tickCatchUpMax, clockDriftMax } = terms;
  return ((electionTimeoutTicks - tickCatchUpMax - 1) * tickMs) / (1 + clockDriftMax);
}

/**
 * How far a node's clocks are trusted. A quarter of a tick is more than the jitter between reading two
 * clocks, and costs a lease little.
 */
export function clockTrustOf({ tickMs, clockDriftMax }: LeaseTerms): ClockTrust {
  return { driftMax: clockDriftMax, partingMsMax: tickMs / 4 + 1 };
}
