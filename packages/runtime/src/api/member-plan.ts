import type { ConfChange, ConfState, NodeId } from "@quorate/core";

/**
 * Something to consider before taking a step of a membership change. A warning does not prevent the
 * step.
 */
export interface PlanWarning {
  /**
   * - `no-faults-tolerated`: the failure of one voter stops the group, during the step or after it.
   * - `even-voters`: one voter fewer would tolerate as many failures.
   * - `leader-leaves`: the current leader transfers its leadership.
   */
  readonly kind: "no-faults-tolerated" | "even-voters" | "leader-leaves";
  /** An explanation for people. */
  readonly message: string;
}

/** One configuration change on the way to the desired members. */
export interface PlannedStep {
  readonly change: ConfChange;
  /** The learners that must first catch up to near the end of the log (thesis §4.2.1). */
  readonly catchUp: readonly NodeId[];
  /** The joint configuration that the step passes through; undefined if the change is simple. */
  readonly joint: ConfState | undefined;
  /** The configuration after the step. */
  readonly confState: ConfState;
  /**
   * How many voters may fail, whichever they are, without stopping the group while it is in the
   * joint configuration. Undefined if the change is simple.
   */
  readonly faultsToleratedJoint: number | undefined;
  /** How many voters may fail after the step, whichever they are, without stopping the group. */
  readonly faultsTolerated: number;
  readonly warnings: readonly PlanWarning[];
}

/** The steps from the current configuration to the desired one. */
export interface MemberPlan {
  /** The steps, in order. Empty if nothing has to change. */
  readonly steps: readonly PlannedStep[];
  /** The final configuration. */
  readonly confState: ConfState;
}
