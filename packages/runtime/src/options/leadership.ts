import { checkFlag, type RaftOptions } from "@quorate/core";
import { refuse, within } from "./check.ts";
import { clockTrustOf, type LeaseTerms, leaseMsOf } from "./read-lease.ts";

/** How far clocks are trusted, and how leadership is given up and taken over. */
export interface LeadershipOptions {
  /**
   * How much the clocks of nodes may be slow or fast, as a fraction of true time, 0 to 0.5. It shortens
   * leases, and increases the assumed age of the information that a read with `stalenessMsMax` relies on.
   *
   * Quartz is off by less than 0.0001, and the kernel's own correction of it by at most 0.0005. But chrony,
   * by default, makes a clock that is far off run up to 0.083 faster or slower until it is right again. The
   * default covers that, and takes less than a fifth of a lease.
   *
   * @default 0.1
   */
  readonly clockDriftMax?: number;

  /**
   * How long a leader that is being closed waits for another to take over, and then for pending calls to
   * settle, in milliseconds, 0 to 3,600,000. If none takes over, or with 0, the others elect a new leader
   * after an election timeout.
   *
   * @default as long as an election timeout
   */
  readonly handOverTimeoutMs?: number;

  /**
   * Whether a leader hands over to a voter that has been much faster for fifteen seconds, or that reaches a
   * member which the leader cannot reach. With `false`, slow members are still reported, and a leader whose
   * disk, state machine or event loop hangs still hands over.
   *
   * @default true
   */
  readonly handOverWhenSlow?: boolean;

  /**
   * Whether a leader is replaced as soon as its process has ended, or its machine no longer
   * answers, and not only after an election timeout. Needs a network that can tell: see
   * `Receiver.onPeerGone` and `Network.answers`. Whatever the network says, a leader that a
   * majority still hears from keeps leading. With `leaseReads`, its leases run out first.
   *
   * @default true, unless `preVote` or `checkQuorum` is off, since early elections need both
   */
  readonly earlyElections?: boolean;

  /**
   * Whether a replica that starts as the only voter of its group leads at once, and not only after an
   * election timeout.
   *
   * @default false; true for `openStore`
   */
  readonly leadsAlone?: boolean;

  /**
   * Whether a replica campaigns as soon as it is connected, until it has known a leader. For at most one
   * member of a group.
   *
   * @default false
   * @internal
   */
  readonly leadsFirst?: boolean;
}

/** The leadership options, with all defaults filled in. */
export interface CompleteLeadershipOptions extends Required<LeadershipOptions> {
  /** Whether reads may rely on leases. */
  readonly leaseReads: boolean;
}

/** Fills in the defaults. Throws `invalid_options` for a value of the wrong type or range. */
export function validateLeadershipOptions(
  options: LeadershipOptions,
  { leaseReads = false, preVote = true, checkQuorum = true }: RaftOptions,
  timing: Omit<LeaseTerms, "clockDriftMax">,
): CompleteLeadershipOptions {
  const clockDriftMax = within(0, 0.5, "clockDriftMax", options.clockDriftMax ?? 0.1);
  const { electionTimeoutTicks, tickMs } = timing;
  const handOverTimeoutMs = within(
    0,
    3_600_000,
    "handOverTimeoutMs",
    options.handOverTimeoutMs ?? Math.min(3_600_000, electionTimeoutTicks * tickMs),
  );
  const terms = { ...timing, clockDriftMax };
  if (leaseReads && leaseMsOf(terms) <= 2 * clockTrustOf(terms).partingMsMax) {
    const timeout = `${electionTimeoutTicks} ticks of ${tickMs} ms`;
    refuse(`leaseReads needs a longer electionTimeoutTicks, tickMs or both than ${timeout}`);
  }
  // Otherwise a node that only believes that the leader is gone could depose it.
  const isGuarded = preVote && checkQuorum;
  const { earlyElections = isGuarded } = options;
  checkFlag("earlyElections", earlyElections);
  if (earlyElections && !isGuarded) refuse("earlyElections needs preVote and checkQuorum");
  const { leadsAlone = false, leadsFirst = false, handOverWhenSlow = true } = options;
  checkFlag("handOverWhenSlow", handOverWhenSlow);
  checkFlag("leadsAlone", leadsAlone);
  return {
    clockDriftMax,
    handOverTimeoutMs,
    handOverWhenSlow,
    earlyElections,
    leadsAlone,
    // Otherwise it would depose a leader that it has not heard yet.
    leadsFirst: leadsFirst && isGuarded,
    leaseReads,
  };
}
