import type { Revision } from "../model/keys.ts";
import type { Change } from "../state/version.ts";
import type { Lease } from "../state/view.ts";

/** Hears what happens to the state of one member. It has no influence on it, and must not throw. */
export interface MachineObserver {
  /** A key has changed for good. Returns the effort that this caused: see `TimeSlicer`. */
  onChange(change: Change): number;
  /** All changes up to `revision` have been reported. */
  onRevision(revision: Revision): void;
  onGranted(lease: Lease): void;
  /** A lease has another checkpoint or none, or has become unheld. */
  onAmended?(lease: Lease): void;
  onEnded(lease: Lease): void;
  /** A snapshot replaces the state. Its leases and its revision will be reported, but not its changes. */
  onRestoring(): void;
  /** The revision is about to skip ahead, after a restore or a recovery, and the history to be forgotten. */
  onBumping?(): void;
  /** The machine has a view again. */
  onSettled(): void;
}

/** Hears nothing. */
export const nobody: MachineObserver = {
  onChange: () => 0,
  onRevision() {},
  onGranted() {},
  onEnded() {},
  onRestoring() {},
  onSettled() {},
};
