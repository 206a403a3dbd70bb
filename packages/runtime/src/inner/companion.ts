import type { LogIndex, NodeId, RaftError } from "@quorate/core";
import type { Companion, CompanionHost } from "../api/companion.ts";
import type { CoreView } from "../api/core.ts";

/** A companion of this library, with the members that are not published. `Host` is what it is started with. */
export interface InnerCompanion<Query, Answer, Host = CompanionHost<Query, Answer>> extends Omit<
  Companion<Query, Answer>,
  "start"
> {
  start(host: Host): void;
  /**
   * Calls `then` once proposers on another thread have had a chance to follow the commands that were just
   * answered. Their next entry carries the news of the commit at no cost.
   */
  readonly afterProposers?: ((then: () => void) => void) | undefined;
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
  /** Whether all members are healthy and none is leaving, as far as this instance knows. Must be very cheap. */
  isCalm?(): boolean;
  /** Whether this instance is about to end, so that it should not be made the leader. */
  isLeaving?(): boolean;
}

/** What a replica offers the companion with which an instance of a group that forms itself takes part in it. */
export interface InnerHost<Query, Answer> extends CompanionHost<Query, Answer> {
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
