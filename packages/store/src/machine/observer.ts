import type { ByteString } from "../model/bytes.ts";
import type { Revision } from "../model/keys.ts";
import type { TurnRequest } from "../model/turns.ts";
import type { Change, Version } from "../state/version.ts";
import type { Checkpoint, ReplicatedLease } from "../state/view.ts";

/**
 * Is notified of the changes to one member's state. An observer has no influence on the state, and
 * must not throw.
 */
export interface MachineObserver {
  /**
   * Called when the change of a key can no longer be undone. Returns the effort that the observer
   * spent, in the units of `TimeSlicer`.
   */
  onChange(change: Change): number;
  /**
   * If this returns false, the machine may leave out `onChange` for the keys from `first` to `last` that
   * expire now.
   *
   * @internal
   */
  isInterestedIn(first: ByteString, last: ByteString): boolean;
  /** Called with the last versions of the keys for which `onChange` is left out. @internal */
  onExpired(versions: readonly Version[]): void;
  /** Called when all changes up to `revision` have been reported. */
  onRevision(revision: Revision): void;
  /**
   * Called after a transaction that carries a request for a turn at a contended key. `hasWritten` says whether
   * the transaction has put that key. See `TurnQueues`.
   *
   * @internal
   */
  onTurnRequest(request: TurnRequest, hasWritten: boolean, index: number): void;
  onGranted(lease: ReplicatedLease): void;
  /**
   * Called when a lease's checkpoint was replaced or removed, or the lease was marked as unheld.
   */
  onAmended(lease: ReplicatedLease): void;
  onEnded(lease: ReplicatedLease): void;
  /** Called for each implicit lease that has no end yet, in the order of their numbers. @internal */
  onUndated(number: number, ttlMs: number): void;
  /** Called for each key whose implicit lease gets its end later than it has begun. @internal */
  onEndSet(version: Version): void;
  /** Called when the implicit leases up to the number `last` have got their ends. @internal */
  onDated(last: number): void;
  /** Called with each reading of the group's clock that counts. @internal */
  onClock(checkpoint: Checkpoint): void;
  /**
   * Called when a snapshot begins to replace the state. The leases and the revision of the snapshot
   * will be reported, but not its changes to keys.
   */
  onRestoring(): void;
  /**
   * Called after a restore or a recovery, just before the revision jumps ahead and the history is
   * discarded.
   */
  onBumping(): void;
  /** Called when an apply or a restore has finished, so that the machine has a `view` again. */
  onSettled(): void;
}

/** Hears nothing. */
export const nobody: MachineObserver = {
  onChange: () => 0,
  isInterestedIn: () => false,
  onExpired() {},
  onRevision() {},
  onTurnRequest() {},
  onGranted() {},
  onAmended() {},
  onEnded() {},
  onUndated() {},
  onEndSet() {},
  onDated() {},
  onClock() {},
  onRestoring() {},
  onBumping() {},
  onSettled() {},
};
