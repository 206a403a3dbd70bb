import type { ConfState } from "./conf-state.ts";
import { doubtedEntry } from "./doubt.ts";
import { type EntryId, idOf } from "./entry.ts";
import { type LogIndex, type NodeId, none, type Term, type Ticks } from "./ids.ts";
import { isPaused } from "./progress.ts";
import { allVoters, isVoter } from "./quorum.ts";
import { leaderOf, type Peer, type RaftState, type StepDownReason } from "./state.ts";

/** What a node does in the current term (Figure 4). */
export type RoleKind = "follower" | "pre-candidate" | "candidate" | "leader";

/** What a leader knows about one other member. */
export interface PeerStatus {
  readonly id: NodeId;
  /** Whether the peer is a voter. If not, it is a learner. */
  readonly isVoter: boolean;
  readonly kind: "probe" | "replicate" | "snapshot";
  readonly matchIndex: LogIndex;
  readonly nextIndex: LogIndex;
  /**
   * How many appends were sent but not acknowledged yet. `inflightBytes` is the size of their
   * entries.
   */
  readonly inflightCount: number;
  readonly inflightBytes: number;
  /** Whether nothing more is sent until the peer answers. */
  readonly paused: boolean;
  /** Whether the peer has been heard from since the last quorum check. */
  readonly recentlyActive: boolean;
}

/**
 * A node's status at one moment: a copy, which later changes do not affect.
 *
 * Invariant: appliedIndex ≤ persistedIndex ≤ last.index and appliedIndex ≤ commitIndex ≤ last.index.
 */
export interface Status {
  readonly id: NodeId;
  readonly role: RoleKind;
  readonly term: Term;
  /** The candidate that this node voted for in `term`, or `none`. */
  readonly vote: NodeId;
  /** The leader of `term` as far as this node knows, or `none`. */
  readonly leader: NodeId;
  /** All voters, including the outgoing ones of a joint configuration. */
  readonly voters: readonly NodeId[];
  /**
   * The configuration as of `appliedIndex`. `confIndex` is the index of the entry or snapshot that
   * it comes from, or `none`.
   */
  readonly confState: ConfState;
  readonly confIndex: LogIndex;
  /** The index of the last entry that the newest snapshot covers, or `none`. */
  readonly snapshotIndex: LogIndex;
  readonly firstIndex: LogIndex;
  /** The last entry of the log, durable or not. */
  readonly last: EntryId;
  /** The index up to which the log is durable on this node. */
  readonly persistedIndex: LogIndex;
  readonly commitIndex: LogIndex;
  readonly appliedIndex: LogIndex;
  /** Ticks since the election timer was last reset. The timer fires at `electionTimeoutTicks`. */
  readonly electionElapsedTicks: Ticks;
  readonly electionTimeoutTicks: Ticks;
  /** For how many more ticks this node grants no vote, because of lease reads (thesis §6.4.1). */
  readonly leasePromiseTicks: Ticks;
  /**
   * The entry that a candidate must have for this node's vote, while the node may have lost entries.
   *
   * @internal
   */
  readonly doubted?: EntryId;
  /** Whether a committed configuration change is not applied here yet. If so, this node may not campaign. */
  readonly hasUnappliedChange: boolean;
  /** Bytes of entries that this leader has not committed; 0 if it does not lead. */
  readonly uncommittedBytes: number;
  /** Reads that wait for confirmation. */
  readonly pendingReadCount: number;
  /** The node to which this leader is handing over leadership, or `none`. */
  readonly transferTarget: NodeId;
  /** Whether this leader has started a transfer in this term. If so, it cannot count on a lease. */
  readonly transferBegun: boolean;
  /** Why this node last stopped being leader; undefined if it never did. */
  readonly stepDownReason: StepDownReason | undefined;
  /** The progress of each other member, ordered by id. Empty unless this node leads. */
  readonly progress: readonly PeerStatus[];
}

/** The status of the node with this `state`. */
export function statusOf(state: RaftState): Status {
  const { log, role } = state;
  const isLeader = role.kind === "leader";
  const doubted = doubtedEntry(state);
  return {
    id: state.id,
    role: role.kind,
    term: state.term,
    vote: state.vote,
    leader: leaderOf(state),
    voters: allVoters(state.voters),
    confState: state.confState,
    confIndex: state.confIndex,
    snapshotIndex: state.snapshot?.index ?? none,
    firstIndex: log.firstIndex,
    last: { term: log.last.term, index: log.last.index },
    persistedIndex: log.persistedIndex,
    commitIndex: state.commitIndex,
    appliedIndex: state.appliedIndex,
    electionElapsedTicks: state.electionElapsedTicks,
    electionTimeoutTicks: state.electionTimeoutTicks,
    leasePromiseTicks: leasePromiseTicksOf(state),
    hasUnappliedChange: log.hasChange(state.appliedIndex, state.commitIndex),
    uncommittedBytes: isLeader ? role.uncommittedBytes : 0,
    pendingReadCount: pendingReadCountOf(state),
    transferTarget: isLeader ? (role.transfer?.to ?? none) : none,
    transferBegun: isLeader && role.transferBegun,
    stepDownReason: state.stepDownReason,
    progress: isLeader ? [...role.peers].map(([id, peer]) => peerStatusOf(state, id, peer)) : [],
    ...(doubted && { doubted: idOf(doubted) }),
  };
}

/** How long `owesLease` will still hold. A leader keeps its own promise by leading. */
function leasePromiseTicksOf({ options, role, ticks, leaderHeardAt }: RaftState): Ticks {
  if (!options.leaseReads || role.kind === "leader") return 0;
  return Math.max(0, options.electionTimeoutTicks - (ticks - leaderHeardAt));
}

function pendingReadCountOf({ role }: RaftState): number {
  if (role.kind === "leader") return role.pendingReadCount;
  return role.kind === "follower" ? role.reads.size : 0;
}

function peerStatusOf(
  state: RaftState,
  id: NodeId,
  { progress, recentlyActive }: Peer,
): PeerStatus {
  const { kind, matchIndex, nextIndex } = progress;
  const inflights = kind === "replicate" ? progress.inflights : undefined;
  return {
    id,
    isVoter: isVoter(state.voters, id),
    kind,
    matchIndex,
    nextIndex,
    inflightCount: inflights?.count ?? 0,
    inflightBytes: inflights?.bytes ?? 0,
    paused: isPaused(progress),
    recentlyActive,
  };
}
