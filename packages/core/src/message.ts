import type { Entry, EntryId } from "./entry.ts";
import type { LogIndex, NodeId, ReadId, Term } from "./ids.ts";
import type { Snapshot } from "./snapshot.ts";

/** What every message carries. */
interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
  /** The sender's term (§5.1); for a pre-vote, the term that the sender would campaign in. */
  readonly term: Term;
}

/** Asks whether a campaign in `term` would win, before disturbing anyone with it (thesis §9.6). */
export interface PreVote extends Envelope {
  readonly kind: "pre-vote";
  /** The last entry of the sender's log. */
  readonly last: EntryId;
}

/**
 * Answers a pre-vote. If the pre-vote is granted, `term` is the term that was asked about, and
 * otherwise the responder's own. A refusal is also sent to a node that has itself refused a vote
 * and has missed a committed change: see `committed`.
 */
export interface PreVoteResponse extends Envelope {
  readonly kind: "pre-vote-response";
  readonly granted: boolean;
  /** The last entry that the sender knows to be committed. See `RequestVoteResponse.committed`. */
  readonly committed?: EntryId;
}

/** A candidate asks for a vote in `term` (§5.2). Sent only once the candidate's term is durable. */
export interface RequestVote extends Envelope {
  readonly kind: "request-vote";
  /** The last entry of the candidate's log (§5.4.1). */
  readonly last: EntryId;
  /**
   * Whether the leader itself asked for the campaign (thesis §3.10). Voters then answer even if
   * they still hear from that leader.
   */
  readonly transfer?: boolean;
}

/** Grants or refuses a vote. A grant is sent only once it is durable on the voter. */
export interface RequestVoteResponse extends Envelope {
  readonly kind: "request-vote-response";
  readonly granted: boolean;
  /**
   * The last entry that the sender knows to be committed, if the candidate may have that entry too.
   * The candidate may learn from it of a configuration change that it has missed, which removed the
   * sender or other nodes whose votes the candidate seemed to need.
   */
  readonly committed?: EntryId;
}

/** The leader replicates `entries`, which follow `prev` in its log (§5.3). */
export interface AppendEntries extends Envelope {
  readonly kind: "append-entries";
  readonly prev: EntryId;
  /**
   * The entries to append. If there are none, the message only checks whether the follower has
   * `prev`.
   */
  readonly entries: readonly Entry[];
  /** The leader's commit index, which may lie beyond `entries`. */
  readonly commitIndex: LogIndex;
  /**
   * Present if the append has no entries and only tells what is committed. The follower checks `prev` as
   * usual, but sends no acknowledgement.
   *
   * @internal
   */
  readonly isNotice?: true;
}

/** The follower holds the leader's log up to `matchIndex`. Sent only once that is durable. */
export interface AppendEntriesResponse extends Envelope {
  readonly kind: "append-entries-response";
  /**
   * The index up to which the follower's log matches the leader's. It is at most the end of the
   * append that is answered, or the follower's commit index. Later entries in the follower's own
   * log never count.
   */
  readonly matchIndex: LogIndex;
}

/** The follower does not hold `prev`. The message promises nothing, so it may be sent at once. */
export interface AppendEntriesRejection extends Envelope {
  readonly kind: "append-entries-rejection";
  /** `prev.index` of the rejected append. */
  readonly prevIndex: LogIndex;
  /** The follower's last entry that may match: at or before `prev`, and of no later term (§5.3). */
  readonly hint: EntryId;
}

/**
 * The leader's log no longer has the entries that the follower needs, so it sends a snapshot
 * instead (§7). The message says which one; transferring the state itself is up to the drivers.
 * **Pass the message to `step` only once the state is durable on the receiving node**, complete and
 * verified, so that it survives whatever follows.
 */
export interface InstallSnapshot extends Envelope {
  readonly kind: "install-snapshot";
  readonly snapshot: Snapshot;
  /** The state itself, if the drivers transfer it in the message. The core never reads it. */
  readonly data?: Uint8Array;
}

/** The leader asks a voter that has its whole log to campaign at once (thesis §3.10). */
export interface TimeoutNow extends Envelope {
  readonly kind: "timeout-now";
}

/**
 * Asks the leader to hand over to the sender (thesis §3.10). Only followers of other
 * implementations send this message, on behalf of the node that is to lead.
 */
export interface TransferLeader extends Envelope {
  readonly kind: "transfer-leader";
}

/** Shows that the leader is alive (§5.2). Carries no entries, so a full window never holds it back. */
export interface Heartbeat extends Envelope {
  readonly kind: "heartbeat";
  /** The leader's commit index, but at most what this follower has acknowledged. */
  readonly commitIndex: LogIndex;
  /** The newest round of reads to confirm (thesis §6.4), or `none`. The leader numbers them. */
  readonly readRound: number;
  /**
   * What a leader of another implementation sent in place of a round. The follower echoes it
   * without reading it.
   */
  readonly context?: Uint8Array;
  /**
   * The sender's own promise, which also asks for that of the receiver. See `HeartbeatResponse.promiseMs`.
   *
   * @internal
   */
  readonly promiseMs?: number;
}

/** Answers a heartbeat and, by echoing its round, confirms that the leader has not been deposed. */
export interface HeartbeatResponse extends Envelope {
  readonly kind: "heartbeat-response";
  /**
   * The round that is confirmed, or `none`. If the heartbeat commits a configuration change, a first answer
   * confirms nothing, and a second one confirms the round once the disk records the change.
   */
  readonly readRound: number;
  /** The `context` of the heartbeat. */
  readonly context?: Uint8Array;
  /**
   * For how many milliseconds after the heartbeat the sender withholds its vote. The core has no clock, so
   * only replicas write and read this field.
   *
   * @internal
   */
  readonly promiseMs?: number;
}

/** A follower forwards commands to the leader. `term` is 0: the message belongs to no term. */
export interface Propose extends Envelope {
  readonly kind: "propose";
  readonly commands: readonly Uint8Array[];
  /**
   * The data of a configuration change, in place of commands. Only followers of other
   * implementations forward one.
   */
  readonly change?: Uint8Array;
}

/** A follower asks the leader for a read index (thesis §6.4). `term` is 0. */
export interface ReadIndex extends Envelope {
  readonly kind: "read-index";
  /** The follower's id for the read, or `none` if there is a `context`. */
  readonly readId: ReadId;
  /**
   * How a follower of another implementation identifies its read. The leader returns it without
   * reading it.
   */
  readonly context?: Uint8Array;
  /**
   * The follower's term after the read began. With it, the request confirms the leader of that term, as the
   * answer to a heartbeat would.
   *
   * @internal
   */
  readonly senderTerm?: Term;
}

/**
 * The leader answers a forwarded read: a state machine may be read once it has applied everything
 * up to `index`.
 */
export interface ReadIndexResponse extends Envelope {
  readonly kind: "read-index-response";
  readonly readId: ReadId;
  /**
   * The read index. Earlier versions refuse a read by sending `none`, which means that the read has
   * failed.
   */
  readonly index: LogIndex;
  /** The `context` of the request. */
  readonly context?: Uint8Array;
  /**
   * The term of the entry at `index`. It is present if the read had no round of heartbeats, from which the
   * follower would have learned that this entry is committed.
   *
   * @internal
   */
  readonly indexTerm?: Term;
}

/** Every message that nodes send to one another. */
export type Message =
  | PreVote
  | PreVoteResponse
  | RequestVote
  | RequestVoteResponse
  | AppendEntries
  | AppendEntriesResponse
  | AppendEntriesRejection
  | InstallSnapshot
  | TimeoutNow
  | TransferLeader
  | Heartbeat
  | HeartbeatResponse
  | Propose
  | ReadIndex
  | ReadIndexResponse;

/** The `kind` of a message. */
export type MessageKind = Message["kind"];
