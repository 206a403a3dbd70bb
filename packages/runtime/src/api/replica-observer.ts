/** A write to the log that became durable. */
export interface PersistedBatch {
  /** How many entries the write had. `bytes` is the size of their data. */
  readonly entryCount: number;
  readonly bytes: number;
  /** How long the write and its data sync took, in milliseconds. */
  readonly ms: number;
}

/** Commands that were given to the state machine in one call. */
export interface AppliedBatch {
  readonly entryCount: number;
  /** How many of the commands date from before this replica started. @internal */
  readonly backlogCount?: number;
  /** How long the call took, in milliseconds. */
  readonly ms: number;
}

/** Entries that were written together, and are committed. */
export interface CommittedBatch {
  readonly entryCount: number;
  /**
   * The time from when the entries were handed to the disk (and, by a leader, to the network) until
   * all were committed and given to the state machine, in milliseconds. On a leader this is one
   * round trip of replication, disks included. A follower learns of the commit later.
   */
  readonly ms: number;
}

/**
 * How long each stage of one command took, in milliseconds. Together they make up all the time from the call
 * of `propose`, on the replica that led, until the answer.
 */
export interface ProposalStages {
  /** The time until the core accepted the command, during which it waited for a leader. */
  readonly queuedMs: number;
  /** The further time until the command was durable on this replica. */
  readonly persistedMs: number;
  /**
   * The further time until the command was committed and given to the state machine. 0 if other
   * members were faster than this replica's disk.
   */
  readonly committedMs: number;
  /** The further time until the command was applied and answered. */
  readonly appliedMs: number;
}

/**
 * Receives measurements of how a replica works. A method that is left out costs nothing, because
 * what it would report is not measured. No method is called for every entry. A method must not
 * throw, or call the replica.
 */
export interface ReplicaObserver {
  onPersisted?(batch: PersistedBatch): void;
  onApplied?(batch: AppliedBatch): void;
  /**
   * Called when entries that were written together are committed. At most 64 batches are tracked at
   * a time.
   */
  onCommitted?(batch: CommittedBatch): void;
  /**
   * Called when a command that was proposed on this replica, while it led, has been answered. Only
   * one command is tracked at a time: once it is answered, the next command that arrives is
   * tracked.
   */
  onProposal?(stages: ProposalStages): void;
}
