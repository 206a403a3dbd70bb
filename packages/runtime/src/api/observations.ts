import type { LogIndex, NodeId, Term } from "@quorate/core";
import type { MemberWish } from "./member-wish.ts";

/** What a replica has observed, in addition to its state: the basis of `explain`. */
export interface Observations {
  /** How long this replica has been running, in milliseconds. */
  readonly runningMs: number;
  /** The minimum time that a follower waits for its leader, in milliseconds. */
  readonly electionTimeoutMs: number;
  /** The contact with each other member, ordered by id. */
  readonly peers: readonly PeerContact[];
  /** The last leader that this replica heard from, and how long ago; undefined if it has followed nobody. */
  readonly leaderHeard: { readonly leader: NodeId; readonly agoMs: number } | undefined;
  /**
   * The last leader that told this replica to take over, and the term of that leader. Absent if none has.
   * @internal
   */
  readonly handOver?: { readonly from: NodeId; readonly term: number } | undefined;
  /** The last election that this replica started; undefined if it started none. */
  readonly election: ElectionReport | undefined;
  /** What is taking long on this replica. */
  readonly strain: Strain;
  /** Present while commands arrive at this replica faster than the group completes them. @internal */
  readonly overload?: Overload | undefined;
  /** Limits beyond which commands are refused as `busy`. */
  readonly limits: ProposalLoad;
  /** The membership change that this leader is making; undefined if there is none. */
  readonly memberChange: MemberChangeReport | undefined;
  /** The origin of this replica's group. Undefined until the replica's log records it. */
  readonly origin: GroupOrigin | undefined;
  /** The members that turned out to belong to another group of the same name, ordered by id. */
  readonly apart: readonly PeerApart[];
}

/**
 * The origin of a group: an id that is drawn when the group begins, and that no other group ever
 * has.
 */
export interface GroupOrigin {
  /** The id, as 32 hexadecimal digits. */
  readonly id: string;
  /** The voters with which the group began. Empty if they are not known. */
  readonly founders: readonly NodeId[];
}

/** A node that has the id of a member, but belongs to another group of the same name. */
export interface PeerApart {
  readonly id: NodeId;
  /** The origin of that node's group. Undefined if the node does not report it. */
  readonly origin: GroupOrigin | undefined;
}

/** What a replica knows about its connection to another member. */
export interface PeerContact {
  readonly id: NodeId;
  /** Whether there is a connection, so that frames sent to the peer may arrive. */
  readonly connected: boolean;
  /**
   * How long the peer has been connected or disconnected, in milliseconds. The time counts at most
   * from the start of this replica.
   */
  readonly forMs: number;
  /** The last problem: why the connection ended, or could not be made. Undefined if none is known. */
  readonly lostReason: string | undefined;
  /**
   * How long ago the peer last sent anything, in milliseconds. Undefined if it has sent nothing
   * yet.
   */
  readonly heardAgoMs: number | undefined;
  /**
   * True if only small packets seem to reach the peer, so that large entries take long; otherwise
   * absent.
   */
  readonly isNarrow?: true;
  /**
   * How long the peer has been behind this leader's log without making any progress, in
   * milliseconds. 0 if the peer is not behind, or if this replica is not the leader.
   */
  readonly stalledMs: number;
  /**
   * The size of the largest message that this leader has sent to the peer since it has stalled, in bytes.
   * Absent if all were small.
   *
   * @internal
   */
  readonly unacknowledgedBytes?: number;
  /**
   * Present only on a leader, if the peer withholds its vote for another time than the leader would.
   *
   * @internal
   */
  readonly timing?: TimingDifference;
}

/**
 * For how many milliseconds after a heartbeat a member and its leader withhold their votes: 0 without
 * `leaseReads`.
 */
export interface TimingDifference {
  readonly promiseMs: number;
  readonly ownPromiseMs: number;
  /** For how long this leader has seen the difference. */
  readonly forMs: number;
}

/** One election, as seen by the node that started it. */
export interface ElectionReport {
  /** `pre-vote` asks whether a campaign would win (thesis §9.6); `vote` is the campaign. */
  readonly kind: "pre-vote" | "vote";
  /** The term of the election or, for a pre-vote, the term that the election would have. */
  readonly term: Term;
  /** How long ago the election started, in milliseconds. */
  readonly agoMs: number;
  /** How many elections this replica has started since it last followed a leader or led. */
  readonly count: number;
  /** The voters that granted their vote, not counting this replica. */
  readonly granted: readonly NodeId[];
  readonly refused: readonly VoteRefusal[];
  /** The voters that have not answered. */
  readonly silent: readonly NodeId[];
}

/** A vote that was refused. */
export interface VoteRefusal {
  readonly voter: NodeId;
  /**
   * Why the vote was refused:
   *
   * - `log-ahead`: the voter has entries that the candidate lacks (§5.4.1).
   * - `newer-term`: the voter is in a later term.
   * - `vote-given`: the voter follows or voted for another node, or its log is ahead.
   */
  readonly reason: "log-ahead" | "newer-term" | "vote-given";
}

/**
 * What is taking long on a replica. Each time is in milliseconds, and is 0 while the replica is not
 * waiting for that thing.
 */
export interface Strain {
  /** How long the replica has known no leader. */
  readonly leaderlessMs: number;
  /** How long this leader has committed nothing, although there is something to commit. */
  readonly commitStalledMs: number;
  /** How long nothing has been applied, although something is committed and durable here. */
  readonly applyStalledMs: number;
  /**
   * The function of the state machine whose call has not finished, such as "apply".
   * @internal
   */
  readonly runningCall?: string | undefined;
  /**
   * How long this leader has been holding commands back, because its state machine cannot keep up.
   * @internal
   */
  readonly applyOverloadedMs?: number | undefined;
  /**
   * For how long the state machine has lately blocked the event loop more than once.
   * @internal
   */
  readonly applyBlockedMs?: number | undefined;
  /**
   * Whether commands are known to wait here or at the leader, so that repeating one only adds to the load.
   * @internal
   */
  readonly isCongested?: boolean | undefined;
  /** How long the latest commands have taken; 0 if those in flight have stalled. @internal */
  readonly commandDelayMs?: number | undefined;
  /** How long the oldest read has been waiting. */
  readonly readStalledMs: number;
  /** How long the current write to the log has taken, counted in ticks. */
  readonly writingMs: number;
  /**
   * Whether the current write has taken so long that this replica does not campaign, and transfers
   * its leadership if it leads.
   */
  readonly diskIsStuck: boolean;
  /**
   * How long a write waits for the thread pool, if other work of the process fills that.
   * @internal
   */
  readonly poolWaitMs?: number | undefined;
  /**
   * Whether this copy on a host waits for the elections of other groups before it starts its own.
   * @internal
   */
  readonly awaitsElectionTurn?: boolean | undefined;
  /** How long the disk has been full. */
  readonly diskFullMs: number;
  /** The longest delay of the event loop in about the last ten seconds. */
  readonly loopLateMs: number;
}

/** What can limit the rate of a group. */
export const bottlenecks = ["network", "disk", "state-machine", "processor"] as const;

/** One of `bottlenecks`. */
export type Bottleneck = (typeof bottlenecks)[number];

/** An overload, as one replica sees it. */
export interface Overload {
  readonly bottleneck: Bottleneck;
  /** For how long commands have had to wait, or many of them have been refused. */
  readonly forMs: number;
}

/** The limits on how much may be in progress at once. See the options of the same names. */
export interface ProposalLoad {
  readonly proposalCountMax: number;
  readonly proposalBytesMax: number;
  readonly unpersistedBytesMax: number;
  readonly unappliedBytesMax: number;
  readonly uncommittedBytesMax: number;
}

/** A membership change in progress, and what it is waiting for. */
export interface MemberChangeReport {
  readonly kind: MemberWish["kind"];
  readonly forMs: number;
  readonly waiting: MemberChangeWait;
}

/** What a membership change is waiting for. */
export type MemberChangeWait =
  /**
   * The change waits for its turn. `reason` says why the core accepts no change at present, if that
   * is known.
   */
  | { readonly kind: "turn"; readonly reason: string | undefined }
  /** New members that are catching up; `reason` says how far they are. */
  | { readonly kind: "catching-up"; readonly ids: readonly NodeId[]; readonly reason: string }
  /** The entry of the change's current step must be committed and applied. */
  | { readonly kind: "applied"; readonly index: LogIndex }
  /** A majority must learn that this leader was excluded. */
  | { readonly kind: "retired" };
