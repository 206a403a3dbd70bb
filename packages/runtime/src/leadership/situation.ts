// The input of `chooseLeader` in `rule.ts`, which decides whether a leader should hand over to another voter.
// It is plain data, so that the rule is a pure function. `Evaluation` gathers it.
//
// A *witness* is a member that keeps the log, but has no state machine. A *host* is a process that runs
// replicas of many groups, and its *placement* is the plan of which host should lead each group.
import type { LogIndex, NodeId } from "@quorate/core";
import type { Voter, Voters } from "../health/compare.ts";

/** Another member, as the leader sees it. */
export interface Follower extends Voter {
  /** "outgoing" is a voter that a change of members is removing. A witness may or may not vote. */
  readonly role: "voter" | "outgoing" | "learner" | "witness";
  /** Whether it is connected, and has answered within about an election timeout. */
  readonly isResponsive: boolean;
  /** For how long it has not answered. */
  readonly silentMs: number;
  /** Whether it is connected, and gets each entry as it is appended. */
  readonly isReplicating: boolean;
  readonly matchIndex: LogIndex;
  /** How long ago it was asked for its latest health report; undefined if there is no recent report. */
  readonly reportAgeMs: number | undefined;
  /** Whether it says that it would ignore a request to take over. */
  readonly declines: boolean;
  /** Whether it has failed to take over from this leader. */
  readonly hasFailed: boolean;
  /**
   * Whether failback to it is delayed: it has lately lost a leadership or failed to take one, and has not been
   * healthy for long enough. No priority or placement may then choose it.
   */
  readonly mustWait: boolean;
}

/** A request for a handover, as opposed to a handover that the leader's measurements cause. */
export type HandoverRequest =
  | { readonly reason: "requested" | "shutting-down" | "removed" }
  | { readonly reason: "placement"; readonly to: NodeId };

/** How the state machines have advanced during the last election timeout. */
export interface ApplyProgress {
  /** Whether an entry has waited too long for the leader's state machine. */
  readonly isStalled: boolean;
  /**
   * Whether that entry waits behind a query, or behind the `pin` that begins a snapshot. The next leader would
   * get those calls too, so a handover may not help.
   */
  readonly mayRecurAtSuccessor: boolean;
  /** Whether the leader's state machine has long been the cause of backpressure on commands. */
  readonly isOverloaded: boolean;
  /** The leader's time for an entry. NaN, which compares as false, if it has applied none. */
  readonly entryMs: number;
  /** The members that can lead and have applied further than the leader, the furthest first. */
  readonly ahead: readonly {
    readonly id: NodeId;
    /** Whether it had applied more at the start of that election timeout than the leader has at its end. */
    readonly wasAhead: boolean;
    readonly entryMs: number;
  }[];
}

/** All that a leader knows when it decides. */
export interface Situation {
  readonly voters: Voters;
  /** Among equals, the first is chosen. */
  readonly followers: readonly Follower[];
  /** If present, the rule answers only this request, and looks for no other reason to hand over. */
  readonly request: HandoverRequest | undefined;
  /** The members that were found to be slow, and that newer reports have not shown to have recovered. */
  readonly slow: readonly NodeId[];
  readonly commitIndex: LogIndex;
  /** What was committed a tick ago. A follower that has this much can take over at once. */
  readonly recentIndex: LogIndex;
  /**
   * The end of the leader's log, if the leader is a witness. It hands over to a voter that has the log up to
   * here.
   */
  readonly witnessIndex?: LogIndex | undefined;
  /** Whether the leader's disk is stuck, while the disks of a majority commit without it. */
  readonly isDiskStuck: boolean;
  /** Present once in an election timeout, while the leader's state machine is behind. */
  readonly apply: ApplyProgress | undefined;
  /**
   * For how long the leader has been *loaded*, which means that commands or frames queue at it or at a
   * follower; undefined if it is not. For the first minute of a load, the latencies of its links and its event
   * loop are exempt: they do not count when the leader's speed is compared with that of other voters.
   */
  readonly loadedMs: number | undefined;
  /**
   * If true, that exemption lasts as long as the load, and not just a minute, so the leader stays. This is for
   * a load that would burden any leader: it has outlasted a handover, or may be that of another group on the
   * host.
   */
  readonly isLoadExemptionUnlimited: boolean;
  /** Whether `transferLeadership` has named this node. Its distance from the others then causes no handover. */
  readonly wasNamedLeader: boolean;
  readonly isChangingMembers: boolean;
  /** Whether handovers for slowness are suspended, because the last ones have not helped. */
  readonly isBackingOff: boolean;
  /** Whether a connected voter has a higher priority, and the leader has led long enough to make way for it. */
  readonly mayYieldToPriority: boolean;
  /** The option of that name. */
  readonly handOverWhenSlow: boolean;
  readonly electionTimeoutMs: number;
  /** After how long without an answer a member counts as unreachable. */
  readonly unreachableAfterMs: number;
}
