import type { CompleteOptions } from "./complete-options.ts";
import { type ConfState, membersOf, votersOf } from "./conf-state.ts";
import type { Entry, EntryId } from "./entry.ts";
import type { HardState } from "./hard-state.ts";
import { type LogIndex, type NodeId, none, type ReadId, type Term, type Ticks } from "./ids.ts";
import type { Log } from "./log.ts";
import type { Outbox } from "./outbox.ts";
import { newProgress, type Progress } from "./progress.ts";
import type { Voters } from "./quorum.ts";
import type { SeededRandom } from "./random.ts";
import type { Snapshot } from "./snapshot.ts";

/** What this node does in the current term, with only the state that its role needs (Figure 4). */
export type Role = Follower | PreCandidate | Candidate | Leader;

/** The role of a node that follows the leader of its term, or waits to hear from one. */
export interface Follower {
  readonly kind: "follower";
  /** The leader of the term, or `none` if it is not known. */
  readonly leader: NodeId;
  /** Reads forwarded to the leader, and the tick at which each is given up. Oldest first. */
  readonly reads: Map<ReadId, Ticks>;
}

/**
 * The role of a node that asks whether it could win an election (thesis §9.6). Its term and vote
 * are unchanged.
 */
export interface PreCandidate {
  readonly kind: "pre-candidate";
  /** The first answer of each voter. */
  readonly votes: Map<NodeId, boolean>;
}

/**
 * The role of a node that campaigns in its term. Its own vote is among `votes` only once that vote
 * is durable.
 */
export interface Candidate {
  readonly kind: "candidate";
  readonly votes: Map<NodeId, boolean>;
}

/** The role of a node that replicates its log to the other members, and answers reads. */
export interface Leader {
  readonly kind: "leader";
  /** The other members, including learners. This node's own progress is its log's `persistedIndex`. */
  readonly peers: Map<NodeId, Peer>;
  /** Bytes of the entries after the commit index. */
  uncommittedBytes: number;
  /** Reads that wait for a majority to confirm that no other leader has been elected. Oldest first. */
  readonly readRounds: ReadRound[];
  /** The number of the newest round of reads. The first round of a term is 1. */
  readRound: number;
  /**
   * The newest round whose heartbeats a Ready has offered. New reads may join only later rounds,
   * which no follower can have confirmed yet.
   */
  offeredRound: number;
  /** The number of reads in all rounds. */
  pendingReadCount: number;
  /**
   * The index at which the last configuration change is in the log, or may be. No other change is
   * proposed until everything up to this index is applied.
   */
  pendingConfIndex: LogIndex;
  /** A leadership transfer under way (thesis §3.10). */
  transfer: Transfer | undefined;
  /** Whether any transfer was started in this term: a request to campaign may still be on its way. */
  transferBegun: boolean;
  /** Set once the configuration excludes this leader: it goes on leading until the others know. */
  retirement: Retirement | undefined;
}

/** Leadership is being handed over. */
export interface Transfer {
  readonly to: NodeId;
  elapsedTicks: Ticks;
}

/** A leader that is no longer a voter and is about to step down (§6). */
export interface Retirement {
  /** The index of the entry that excluded this leader. */
  readonly index: LogIndex;
  /**
   * For each peer, the first round of heartbeats that told the peer that the entry at `index` is
   * committed.
   */
  readonly toldRounds: Map<NodeId, number>;
}

/** Why a node stopped being leader. */
export type StepDownReason =
  /** Another node is in a newer term. */
  | "newer-term"
  /** The leader had not heard from a majority for an election timeout (thesis §6.2). */
  | "no-quorum"
  /** The configuration excluded the leader, and the other members know that. */
  | "removed"
  /** The driver asked the leader to step down. */
  | "asked";

/** One follower, as its leader sees it. */
export interface Peer {
  progress: Progress;
  /** Whether the follower has been heard from since the last quorum check (thesis §6.2). */
  recentlyActive: boolean;
  /** The newest round of reads that the follower has confirmed. */
  confirmedRound: number;
  /**
   * Whether the follower has received the newest snapshot although that snapshot does not name it
   * as a member. Implementations that refuse such a snapshot need a newer one, not the same one
   * again.
   */
  isOlderSnapshotSent: boolean;
}

/** Reads that share one confirmation (thesis §6.4). */
export interface ReadRound {
  readonly round: number;
  /**
   * The index that the last read of this round must see, which is usually the commit index at the
   * time of that read.
   */
  index: LogIndex;
  readonly requests: ReadRequest[];
}

/** The node that asked for a read, and the id that it gave to the read. */
export interface ReadRequest {
  readonly from: NodeId;
  readonly readId: ReadId;
  /** How a follower of another implementation identifies its read. See `ReadIndex.context`. */
  readonly context?: Uint8Array;
}

/** What a node may have lost, and what it has learned about that since. It is never changed. @internal */
export interface Doubt {
  /** See `Storage.doubted`. */
  readonly last: EntryId;
  /** Where the logs of other members ended, at most, when they last asked for a vote or gave one. */
  readonly otherLogs: ReadonlyMap<NodeId, EntryId>;
}

/** How much longer a node without a leader waits between campaigns. It is never changed. @internal */
export interface Backoff {
  /** The shortest election timeout that late votes call for, or 0. */
  readonly forVotesTicks: Ticks;
  /** The shortest election timeout that the last sync of a term or vote calls for, or 0. */
  readonly forSyncTicks: Ticks;
  /** For how long the present term or vote has waited for the disk, or 0 if both are durable. */
  readonly syncTicks: Ticks;
  /** The terms whose elections this node's timer has ended, since a vote last lengthened the timeout. */
  readonly endedTerms: { readonly first: Term; readonly last: Term } | undefined;
  /** For each voter that has refused this node its vote, the last term in which it did. */
  readonly refusals: ReadonlyMap<NodeId, Term>;
  /**
   * Undefined in a node that continues from an image of 0.8.0: it never goes first, so that a flight record
   * replays as it was recorded.
   */
  readonly rank: Rank | undefined;
  /**
   * The last term that this node has won, or `none`. Undefined in a node that continues from an image of
   * 0.9.0 or older, for the same reason.
   */
  readonly wonTerm: Term | undefined;
}

/** How a node compares with the candidates that have asked for its vote. It is never changed. @internal */
export interface Rank {
  /** The term of those candidates, or `none`. */
  readonly term: Term;
  /** Whether the node has refused them all, and is better than each. */
  readonly isFirst: boolean;
  /** In how many terms that was so, since the node last waited out its longer timeout. */
  readonly firstCount: number;
}

/**
 * The whole state of a node. It changes only through calls on `RaftNode`; only `roles.ts` writes
 * `term`, `vote` and `role`.
 *
 *     appliedIndex ≤ applyingIndex ≤ min(commitIndex, log.persistedIndex), or where the node started
 *     commitIndex ≤ log.lastIndex
 */
export interface RaftState {
  readonly id: NodeId;
  readonly options: CompleteOptions;
  /** The configuration as of `appliedIndex`; only `configure` writes it. */
  confState: ConfState;
  /**
   * The index of the entry or snapshot that `confState` comes from, or `none` if the group began
   * with it.
   */
  confIndex: LogIndex;
  /** The majorities of `confState`. */
  voters: Voters;
  /** The other members, ordered by id. */
  peers: readonly NodeId[];
  /** The newest durable snapshot, for followers that need entries which the log no longer has. */
  snapshot: Snapshot | undefined;
  /** A snapshot to install that no accepted Ready has handed out yet. */
  restoring: Snapshot | undefined;
  /** The configuration changes among the entries handed out for applying, oldest first. */
  applyingChanges: readonly Entry[];
  readonly log: Log;
  readonly outbox: Outbox;
  readonly random: SeededRandom;

  term: Term;
  vote: NodeId;
  role: Role;
  /**
   * What the node may have lost. Undefined unless it started from a log that may have lost its last
   * write. @internal
   */
  doubt?: Doubt | undefined;

  commitIndex: LogIndex;
  /** The last entry handed out for applying. */
  applyingIndex: LogIndex;
  /** The last entry that the state machine has applied. */
  appliedIndex: LogIndex;
  /** The bytes of the entries after `appliedIndex`, up to and including `applyingIndex`. */
  applyingBytes: number;

  /**
   * The hard state of the last accepted Ready. `persistedHardState` is the last one that is
   * durable.
   */
  handedHardState: HardState;
  persistedHardState: HardState;

  /** Why this node last stopped being leader; undefined if it never did. */
  stepDownReason: StepDownReason | undefined;

  /** Ticks since this node started. */
  ticks: Ticks;
  /**
   * The value of `ticks` when a leader was last heard from. The start of the node counts as hearing
   * from one, since the node has forgotten when it last did.
   */
  leaderHeardAt: Ticks;
  /** Ticks since the election timer was reset or, on a leader, since it last checked its quorum. */
  electionElapsedTicks: Ticks;
  /**
   * The value of `electionElapsedTicks` at which the election timer fires, except on a leader. It
   * is drawn at random for each wait.
   */
  electionTimeoutTicks: Ticks;
  /**
   * See `backoff.ts`. Undefined in a node that continues from an image of 0.7.0 or older: its
   * timeout never grows, so that a flight record replays as it was recorded. @internal
   */
  backoff?: Backoff | undefined;
  /** Ticks since this leader last sent heartbeats. */
  heartbeatElapsedTicks: Ticks;

  /** The id of this node's next read. */
  nextReadId: ReadId;
}

/** The leader of the current term as far as the node knows, or `none`. */
export function leaderOf(state: RaftState): NodeId {
  switch (state.role.kind) {
    case "leader":
      return state.id;
    case "follower":
      return state.role.leader;
    default:
      return none;
  }
}

/** Until it commits in its own term, a leader might not know everything that is committed (§8). */
export function hasCommittedInTerm({ log, commitIndex, term }: RaftState): boolean {
  return log.termAt(commitIndex) === term;
}

/** A follower as its leader first sees it. One that joins counts as heard from: it had no chance yet. */
export function newPeer(nextIndex: LogIndex, recentlyActive: boolean): Peer {
  return {
    progress: newProgress(nextIndex),
    recentlyActive,
    confirmedRound: 0,
    isOlderSnapshotSent: false,
  };
}

/** Makes `confState`, from the entry or snapshot at `index`, the current configuration. */
export function configure(state: RaftState, confState: ConfState, index: LogIndex): void {
  state.confState = confState;
  state.confIndex = index;
  state.voters = votersOf(confState);
  state.peers = membersOf(confState).filter((id) => id !== state.id);
  if (state.role.kind !== "leader") return;
  const { peers } = state.role;
  const known = new Map(peers);
  // Ordered by id, as at the start of a term, so that what is sent does not depend on who joined when.
  peers.clear();
  for (const id of state.peers) {
    peers.set(id, known.get(id) ?? newPeer(state.log.lastIndex + 1, true));
  }
}

/** The hard state as it should be on the disk. */
export function hardStateOf(state: RaftState): HardState {
  return { term: state.term, vote: state.vote, commitIndex: state.commitIndex };
}
