// The input of the rule in `rule.ts`.
import type { LogIndex, NodeId } from "@quorate/core";
import type { Voter, Voters } from "../health/compare.ts";

/** Another member, as the leader sees it. */
export interface Follower extends Voter {
  /** "outgoing" is a voter that a change of members is removing. A witness may or may not vote. */
  readonly role: "voter" | "outgoing" | "learner" | "witness";
  /** Whether it is connected, and has answered within about an election timeout. */
  readonly isReached: boolean;
  /** For how long it has not answered. */
  readonly silentMs: number;
  /** Whether it is connected, and gets each entry as it is appended. */
  readonly isReplicating: boolean;
  readonly matchIndex: LogIndex;
  /** How long ago it was asked for the report that it has given; undefined if it has given none. */
  readonly reportAgeMs: number | undefined;
  /** Whether it says that it would ignore a request to take over. */
  readonly declines: boolean;
  /** Whether it has failed to take over from this leader. */
  readonly hasFailed: boolean;
  /** Whether it has lately lost a leadership or failed to take one, and has not been well for long enough. */
  readonly mustWait: boolean;
}

/** A handover that somebody wants. */
export type Wish =
  | { readonly reason: "requested" | "shutting-down" | "removed" }
  | { readonly reason: "placement"; readonly to: NodeId };

/** How the state machines have advanced during the last election timeout. */
export interface ApplyProgress {
  /** Whether an entry has waited too long for the leader's state machine. */
  readonly isStalled: boolean;
  /** Whether that entry waits behind a query or a `pin`, which the next leader would be asked for too. */
  readonly mayComeWithRole: boolean;
  /** Whether the leader has long been holding commands back because of its state machine. */
  readonly isOverloaded: boolean;
  /** The leader's time for an entry. NaN, which compares as false, if it has applied none. */
  readonly entryMs: number;
  /** The members that can lead and have applied further than the leader, the furthest first. */
  readonly ahead: readonly {
    readonly id: NodeId;
    /** Whether it had applied more at the start of this period than the leader has at the end. */
    readonly wasAhead: boolean;
    readonly entryMs: number;
  }[];
}

/** All that a leader knows when it decides. */
export interface Situation {
  readonly voters: Voters;
  /** Among equals, the first is chosen. */
  readonly followers: readonly Follower[];
  readonly wish: Wish | undefined;
  /** The members that were found to be slow, and that fresh figures have not cleared. */
  readonly slow: readonly NodeId[];
  readonly commitIndex: LogIndex;
  /** What was committed a tick ago. A follower that has this much can take over at once. */
  readonly recentIndex: LogIndex;
  /** The end of the leader's log, if the leader is a witness. */
  readonly witnessIndex?: LogIndex | undefined;
  /** Whether the leader's disk is stuck, while the disks of a majority commit without it. */
  readonly isDiskStuck: boolean;
  /** Present once in an election timeout, while the leader's state machine is behind. */
  readonly apply: ApplyProgress | undefined;
  /** For how long commands or frames have been waiting at the leader; undefined if none have. */
  readonly loadedMs: number | undefined;
  /** Whether that load would burden any leader: it has outlasted a handover, or may be another group's. */
  readonly isLoadExplained: boolean;
  /** Whether `transferLeadership` has made this node the leader. */
  readonly wasChosen: boolean;
  readonly isChangingMembers: boolean;
  /** Whether the group waits, because its last handovers for slowness have not helped. */
  readonly isBackingOff: boolean;
  /** Whether the leader has led long enough to make way for a higher priority. */
  readonly isPriorityDue: boolean;
  /** The option of that name. */
  readonly handOverWhenSlow: boolean;
  readonly electionTimeoutMs: number;
  /** After how long without an answer a member is out of reach. */
  readonly reachMs: number;
}
