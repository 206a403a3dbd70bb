import type { LogIndex, Ticks } from "./ids.ts";
import type { Storage } from "./storage.ts";

/** How a `RaftNode` behaves. Every option has a default that suits a cluster in one data centre. */
export interface RaftOptions {
  /**
   * How long a follower waits for its leader before it campaigns, in ticks.
   *
   * Each wait is drawn at random from `[electionTimeoutTicks, 2 * electionTimeoutTicks)`, so that two
   * followers seldom time out together (§5.2). Must exceed `heartbeatTicks`; ten times as long is a good
   * start. Larger values mean fewer needless elections, but a longer outage when a leader dies.
   *
   * While there is no leader, a node waits longer between its campaigns if votes take long to sync.
   *
   * @default 10
   */
  readonly electionTimeoutTicks?: Ticks;

  /**
   * How often a leader sends heartbeats, in ticks (§5.2). At least 1.
   *
   * @default 1
   */
  readonly heartbeatTicks?: Ticks;

  /**
   * Whether a node asks if it could win before it campaigns (thesis §9.6), so that a node returning
   * from a partition does not depose the leader.
   *
   * @default true
   */
  readonly preVote?: boolean;

  /**
   * Whether a leader that has not heard from a majority for `electionTimeoutTicks` steps down, and
   * whether nodes that hear from a leader refuse to vote against it (thesis §6.2, §4.2.3). Without this
   * and `preVote`, a removed node that does not know it yet can depose one leader after another.
   *
   * @default true
   */
  readonly checkQuorum?: boolean;

  /**
   * Whether leaders may answer reads without asking the other nodes, relying on a promise (thesis
   * §6.4.1): a node that has heard from a leader, or has just started, grants no vote for
   * `electionTimeoutTicks`, unless the leader itself asked for the election. Needs `checkQuorum`.
   * The core only keeps the promise; the lease is up to the driver, which has a clock. A replica asks the
   * others what they promise. A driver of your own must give every node the same options.
   *
   * @default false
   */
  readonly leaseReads?: boolean;

  /**
   * How much longer than others this node waits before it campaigns, in ticks. Nodes with a smaller
   * delay then lead if they can, and this one still leads if they cannot.
   *
   * @default 0
   */
  readonly campaignDelayTicks?: Ticks;

  /**
   * Whether `propose` on a follower forwards the command to the leader that it knows. The caller
   * then gets neither an index nor an answer, and the command may be lost silently. If false,
   * `propose` throws `not_leader` instead.
   *
   * @default false
   */
  readonly forwardProposals?: boolean;

  /**
   * Whether the node holds its votes and acknowledgements until `advance` or `persisted` reports that what
   * they promise is durable, and then hands them out in `Ready.messages`. If false, the driver gets them
   * in `Ready.messagesAfterPersist`, and must wait for the disk itself. Nodes of a group may differ in this.
   *
   * @default true
   */
  readonly holdMessages?: boolean;

  /**
   * The largest command that `propose` accepts, in bytes; a larger one is `too_large`. At least 1.
   *
   * @default 4 MiB
   */
  readonly commandBytesMax?: number;

  /**
   * The most bytes of entries in one AppendEntries message. A larger entry is sent on its own. A
   * follower writes one message to disk while the next is on its way: smaller messages arrive
   * sooner, larger ones cost less. At least 1.
   *
   * @default 256 KiB
   */
  readonly messageBytesMax?: number;

  /**
   * The most bytes of entries handed out for applying but not yet reported as `applied`. This also
   * limits `Ready.committed`. An entry that crosses the limit is still handed out. At least 1.
   *
   * @default 4 MiB
   */
  readonly applyBytesMax?: number;

  /**
   * The most bytes of uncommitted entries that a leader keeps; beyond that, `propose` throws
   * `busy`. A single larger command is accepted if nothing else is uncommitted. At least 1.
   *
   * @default 64 MiB
   */
  readonly uncommittedBytesMax?: number;

  /**
   * The most AppendEntries messages with entries that a leader has in flight to one follower. At least 1.
   *
   * @default 256
   */
  readonly inflightCountMax?: number;

  /**
   * The most bytes of entries that a leader has in flight to one follower; a message that crosses
   * the limit is still sent. At least 1. However small the entries are, no message follows once
   * 65,536 of them are in flight.
   *
   * @default 16 MiB
   */
  readonly inflightBytesMax?: number;

  /**
   * The most reads that may await confirmation; beyond that, `readIndex` throws `busy`. At least 1.
   *
   * @default 65536
   */
  readonly pendingReadCountMax?: number;

  /**
   * The seed of the node's random numbers: a safe integer of at least 0. The same seed and the same
   * inputs give the same run. The seed decides the election timeouts and the ids of reads.
   *
   * **In production, never give a node the same seed twice:** a late answer to a read from before a
   * restart could confirm a new read, which is then stale.
   *
   * @default the node's id for the election timeouts, and random ids of reads
   */
  readonly seed?: number;

  /**
   * Whether this node joins a group that exists already. It then waits until a leader sends it the
   * entry that adds it, and `peers` is ignored. Without this option, the node would begin a group
   * of its own. Set this at every start.
   *
   * @default false
   */
  readonly join?: boolean;

  /**
   * What was durable when the node last stopped.
   *
   * @default `emptyStorage`: the node has never run
   */
  readonly storage?: Storage;

  /**
   * How far the state machine has already applied the log, if its state is durable on its own. At
   * least the index of the stored snapshot, and at most the last index of the stored log.
   *
   * @default the index of the stored snapshot, or 0: everything committed after it is applied again
   */
  readonly appliedIndex?: LogIndex;

  /**
   * The name of `appliedIndex` in etcd/raft and raft-rs. As there, 0 means that the option is not set.
   * A value that is out of range, or differs from `appliedIndex`, is refused.
   *
   * @default 0
   */
  readonly applied?: LogIndex;
}
