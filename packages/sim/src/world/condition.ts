import { unitsPerTick } from "../plan/plan.ts";

/** The current condition of one node, and the work that is already scheduled for it. */
export interface NodeCondition {
  /**
   * Whether the node is paused. Time then stands still for it, and everything that arrives has to
   * wait.
   */
  isPaused: boolean;
  /** Simulated time between two ticks. */
  tickUnits: number;
  /** By which factor the disk is slower than planned. */
  diskSlowness: number;
  /** The time that each write takes in addition. @internal */
  writeUnits?: number;
  /** The work that is in the event queue for this run of the node. */
  readonly due: Set<"ready" | "disk" | "apply">;
}

/** The condition of a node without any faults. */
export function newCondition(): NodeCondition {
  return {
    isPaused: false,
    tickUnits: unitsPerTick,
    diskSlowness: 1,
    writeUnits: 0,
    due: new Set(),
  };
}
