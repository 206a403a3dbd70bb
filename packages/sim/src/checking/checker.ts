import {
  type Entry,
  type EntryId,
  type LogIndex,
  type Message,
  type NodeId,
  type Ready,
  recognizeCopies,
  type Snapshot,
  type Status,
  type Term,
} from "@quorate/core";

/** The number of an invariant, as `docs/internals/invariants.md` lists them. */
export type InvariantNumber =
  | "I1"
  | "I2"
  | "I3"
  | "I4"
  | "I5"
  | "I6"
  | "I7"
  | "I8"
  | "I9"
  | "I10"
  | "I11"
  | "I12"
  | "I13"
  | "I14"
  | "I15"
  | "I16"
  | "I17"
  | "I18"
  | "I19"
  | "I20"
  | "I21"
  | "I22"
  | "I23"
  | "I24"
  | "I25"
  | "I26"
  | "I27"
  | "I28"
  | "I29"
  | "I30"
  | "I31";

/** The error that a checker throws when an invariant does not hold. */
export class Violation extends Error {
  static {
    recognizeCopies(this, "Violation");
  }

  override readonly name = "Violation";
  /** Which invariant was violated; "contract" stands for a node's promises to its host. */
  readonly invariant: InvariantNumber | "contract";

  constructor(invariant: InvariantNumber | "contract", what: string) {
    super(`${invariant}: ${what}`);
    this.invariant = invariant;
  }
}

/** Access to what the simulated disks really hold, which no node can see. */
export interface Disks {
  /** Whether the disk of `node` is certain to keep the entry identified by `id`. */
  holds(node: NodeId, id: EntryId): boolean;
  /** The term that the disk of `node` is certain to keep. */
  termOf(node: NodeId): Term;
  /** Up to which index the disk of `node` is certain to know that the log is committed. */
  commitOf(node: NodeId): LogIndex;
}

/**
 * Watches a run from the outside. An observer sees what nodes send and report, not their internal
 * state. `Checkers` calls it after each step, with the log at that point: the entry with index i is
 * at offset i - 1. Arguments must be copied if they are to be kept, except for entries and
 * statuses.
 */
export interface Observer {
  /** A node starts for the first time, or after a crash. */
  started?(status: Status, log: readonly Entry[]): void;
  /**
   * Called when simulated time has moved. The following calls happen at `now`, in units since the
   * start of the run.
   */
  advanced?(now: number): void;
  /** A node lost its power. */
  crashed?(node: NodeId): void;
  /** Called when a node has taken a tick, after `stepped` was called for that step. */
  ticked?(status: Status): void;
  /** Called when a node has received a message, after `stepped` was called for that step. */
  received?(before: Status, after: Status, message: Message): void;
  /** A host took a Ready from the node with this `status`, and will now do what it says. */
  readied?(status: Status, ready: Ready): void;
  /** Writes of a node became durable, the messages that waited for them were sent, and the node was told. */
  persisted?(status: Status): void;
  /** A node took a step. */
  stepped?(before: Status, after: Status, log: readonly Entry[]): void;
  /** A step added the entries after index `after` to a log. */
  appended?(status: Status, log: readonly Entry[], after: LogIndex): void;
  /** A step removed entries from the end of the log. */
  truncated?(before: Status, after: Status, removed: readonly Entry[]): void;
  /** A step made this node the leader. */
  elected?(status: Status, log: readonly Entry[]): void;
  /** A step moved a node's commit index, from `after` to the one in `status`. */
  committed?(status: Status, log: readonly Entry[], after: LogIndex): void;
  /** A state machine applied entries. */
  applied?(node: NodeId, entries: readonly Entry[]): void;
  /** A state machine was restored from a snapshot. */
  restored?(node: NodeId, snapshot: Snapshot): void;
  /** A host took a snapshot of its state machine. */
  snapshotted?(node: NodeId, snapshot: Snapshot): void;
  /** A node sent a message, after doing what its Ready requires first. */
  sent?(message: Message): void;
  /** A client was told that its command is committed. */
  acknowledged?(entry: Entry): void;
  /** A client requested a read; `read` is unique within the run. */
  readStarted?(read: number): void;
  /** A read ended with an index, or failed with `none`. */
  readEnded?(read: number, index: LogIndex): void;
  /** The run has ended, and these nodes have converged. */
  ended?(logs: ReadonlyMap<NodeId, readonly Entry[]>): void;
}

/** An observer that throws a `Violation` when its invariant does not hold. */
export interface Checker extends Observer {
  readonly invariant: InvariantNumber;
}

/** Throws a violation of the contract, which says `what`, unless `condition` holds. */
export function demand(condition: boolean, what: string): void {
  if (!condition) throw new Violation("contract", what);
}
