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

/** The options of one node that decide how long a lease may rest on that node. */
export interface LeaseTerms {
  readonly tickMs: number;
  readonly electionTimeoutTicks: Ticks;
  /** How many missed ticks a node makes up for at once, at most. */
  readonly tickCatchUpMax: number;
  /** How much a clock may be slow or fast, as a fraction of true time. */
  readonly clockDriftMax: number;
}

/**
 * The promise of a node with `leaseReads`, in milliseconds of true time: for this long after a heartbeat it
 * neither votes nor campaigns, unless the leader asks for that (thesis §6.4.1). Zero or less if the election
 * timeout is too short for a lease.
 *
 * Such a node grants no vote before it has counted E = `electionTimeoutTicks` ticks since it heard from a
 * leader, whatever it learns meanwhile, and even if it is restarted with the same options. Say that it
 * received the heartbeat at h, and counts by its own clock:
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
 * Nodes may have different options, so each states its promise in its answers. If every node of a majority
 * has promised at least P in its answer to a round or to a later one, then no other leader is elected within
 * P after the start of that round, since it would need the vote of one of them. A leader that is a voter
 * counts itself, because it gives up its lease before it votes.
 *
 * That majority shares a node with every majority of the same configuration, and of the one before or after
 * it. A candidate whose configuration is two or more steps older lacks a committed entry, and cannot win. A
 * configuration that is two steps newer needs an entry that this leader proposes only once it has applied
 * the next one. So a lease ends when the leader applies a change of members, and the nodes that have not
 * answered need not promise anything.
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
