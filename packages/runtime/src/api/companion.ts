import type { LogIndex, NodeId, RaftError, RaftNode } from "@quorate/core";
import type { Replica } from "./replica.ts";
import type { CoreView } from "./core.ts";

/**
 * The part of a service that is not replicated. A companion runs beside the state machine on every
 * member, may use the clock, and can talk to the companions of other members without the log. For
 * example, the store's companion keeps the time of its leases.
 */
export interface Companion<Query, Answer> {
  /**
   * Whether followers should learn of each commit at once. An entry that no other follows then
   * costs one more message for each follower.
   */
  readonly awaitsCommits?: boolean;
  /**
   * Calls `then` once proposers on another thread have had a chance to follow the commands that were just
   * answered. Their next entry carries the news of the commit at no cost.
   *
   * @internal
   */
  readonly afterProposers?: ((then: () => void) => void) | undefined;
  /** Called once, when the replica begins to work. Must not throw. If it does, the start fails. */
  start(host: CompanionHost<Query, Answer>): void;
  /**
   * Answers a request from the companion of a member, which may be this member itself. If the
   * promise rejects with a `RaftError`, the asking companion gets that error. Any other error stops
   * the replica.
   */
  answer(request: Uint8Array): Promise<Uint8Array>;
  /** Called once, when a replica that had begun to work ends, for whatever reason. Must not throw. */
  stop(): void;
}

/** What a replica offers its companion. */
export interface CompanionHost<Query, Answer> {
  readonly replica: Replica<Query, Answer>;
  /** The node's current role, term, leader and configuration. Reading them costs nothing. */
  readonly node: Pick<RaftNode, "id" | "role" | "term" | "leader" | "confState" | "confIndex">;
  /**
   * The disk space that is set aside for a snapshot on a full disk, in bytes. See
   * `ReplicaOptions.reserveBytes`.
   */
  readonly reserveBytes: number;
  /**
   * Sends `request` to the companion of the member `to`, without retrying, and resolves with its
   * answer. Rejects at once with `unavailable` if that member is not connected, and with
   * `unknown_message` if it has no companion.
   */
  ask(to: NodeId, request: Uint8Array, timeoutMs: number): Promise<Uint8Array>;
}

/**
 * A companion of this library. Only these companions have the following methods, which are not
 * published.
 */
export interface LibraryCompanion<Query, Answer> extends Companion<Query, Answer> {
  /**
   * Returns an error if the learner `id` must not become a voter, "wait" to be asked again soon,
   * and undefined if it may become one. The leader asks while it promotes a learner that has
   * accepted entries. Must not throw.
   */
  checkVoter?(id: NodeId): RaftError | "wait" | undefined;
  /** Why a group with this companion takes no witness, in words that follow "but". */
  readonly witnessRefusal?: string | undefined;
  /**
   * Called when the replica has been closed and another will replace it, since in a group that
   * forms itself one companion outlasts several replicas. The state machine is about to be restored
   * to its beginning. Calls wait until `onReplaced`, before which this method may be called again.
   */
  onReplacing?(): void;
  /**
   * Called when the new replica has caught up under another id, either in the same group or in a
   * group with another history.
   */
  onReplaced?(isSameGroup: boolean): void;
  /**
   * Returns the format that the state has, and the newest format that this member supports. An
   * instance that supports only older formats than the state's cannot join.
   */
  format?(): { readonly used: number; readonly newest: number };
}

/** What a replica offers the companions of this library, beyond the published `CompanionHost`. */
export interface LibraryHost<Query, Answer> extends CompanionHost<Query, Answer> {
  /**
   * Returns the index of the last entry that this group took over from another group, if it was
   * made by a restore or a recovery.
   */
  restoredIndex?(): LogIndex | undefined;
  /**
   * In a group that forms itself, hands this member's vote to another and resolves once that is
   * done.
   */
  leave?(): Promise<void>;
  /** Ends this replica's leadership, if it has one, so that an election follows. */
  stepDown?(): void;
}

/** What a replica offers an `InnerCompanion`, which can read all of the core. */
export interface InnerHost<Query, Answer> extends LibraryHost<Query, Answer> {
  readonly node: CoreView;
  /**
   * Returns the connected peers, as `ReplicaStatus.connected` does, without the cost of a status.
   */
  readonly connected: () => readonly NodeId[];
  /** On the leader: whether the learner `id` is known to be refused as a voter. */
  readonly isUnfit: (id: NodeId) => boolean;
  /** On the leader: takes a snapshot, if a node without a log would then catch up sooner. Never rejects. */
  readonly prepareSnapshot: () => Promise<void>;
  /** Returns the encoded lease record in the table of members, as far as the log is applied. */
  readonly lease: () => Uint8Array | undefined;
  /**
   * On the leader: appends an entry that replaces the lease record, and perhaps the `restoredIndex`. Returns
   * false, and appends nothing, while an earlier change of the table has yet to be applied. So the new record
   * directly follows the one that `lease` returns.
   */
  readonly proposeLease: (lease: Uint8Array, restoredIndex?: LogIndex) => boolean;
}

/** The companion with which an instance of a group that forms itself takes part in its replica. */
export interface InnerCompanion<Query, Answer> extends Pick<
  LibraryCompanion<Query, Answer>,
  "answer" | "stop" | "checkVoter"
> {
  readonly start: (host: InnerHost<Query, Answer>) => void;
  /**
   * Whether all members are healthy and none is leaving, as far as this instance knows. Must be
   * very cheap.
   */
  readonly isCalm: () => boolean;
  /** Whether this instance is about to end, so that it should not be made the leader. */
  readonly isLeaving?: () => boolean;
}
