import type { ConfState, LogIndex, NodeId } from "@quorate/core";
import type {
  MemberPlan,
  MembersView,
  MemberView,
  PlannedStep,
  PlanWarning,
} from "@quorate/runtime";

/** A member, as JSON. */
export interface MemberAnswer extends Omit<MemberView, "incarnation"> {
  /** Identifies the member's log, in hexadecimal; null until the group has learned it. */
  readonly incarnation: string | null;
}

/** The members of a group, as JSON. */
export interface MembersAnswer extends Omit<MembersView, "members"> {
  readonly members: readonly MemberAnswer[];
  /** Present if the group forms itself: its leader then chooses the voters. */
  readonly isSelfForming?: true;
}

/** One configuration change, as JSON. */
export interface StepAnswer {
  readonly transition: PlannedStep["change"]["transition"];
  readonly changes: PlannedStep["change"]["changes"];
  /** The learners that must first nearly catch up with the end of the log. */
  readonly catchUp: readonly NodeId[];
  /** The joint configuration on the way, or null if there is none. */
  readonly joint: ConfState | null;
  readonly confState: ConfState;
  /**
   * How many voters may fail without stopping the group while it is in the joint configuration, or
   * null if it never is. `faultsTolerated` is that number after the step.
   */
  readonly faultsToleratedJoint: number | null;
  readonly faultsTolerated: number;
  /**
   * The warnings of the plan. The kind `voters-unreachable` says that the answering node cannot
   * reach some of the voters in `confState`, which `faultsTolerated` does not take into account.
   */
  readonly warnings: readonly (
    | PlanWarning
    | { readonly kind: "voters-unreachable"; readonly message: string }
  )[];
}

/** The plan for a change, as JSON. */
export interface PlanAnswer {
  /**
   * The log index that this plan is based on. With this index as `ifIndex`, the change follows
   * exactly this plan.
   */
  readonly index: LogIndex;
  readonly steps: readonly StepAnswer[];
  /** The final configuration. */
  readonly confState: ConfState;
}

/** `view`, as JSON. */
export function membersAnswer(view: MembersView): MembersAnswer {
  const { index, confState, members, removed } = view;
  return {
    index,
    confState,
    members: members.map(({ incarnation, ...member }) => ({
      ...member,
      incarnation: incarnation === undefined ? null : Buffer.from(incarnation).toString("hex"),
    })),
    removed,
  };
}

/** `plan`, made at `index`, as JSON. */
export function planAnswer({ steps, confState }: MemberPlan, index: LogIndex): PlanAnswer {
  return {
    index,
    steps: steps.map(({ change, catchUp, joint, faultsToleratedJoint, ...step }) => ({
      transition: change.transition,
      changes: change.changes,
      catchUp,
      joint: joint ?? null,
      confState: step.confState,
      faultsToleratedJoint: faultsToleratedJoint ?? null,
      faultsTolerated: step.faultsTolerated,
      warnings: step.warnings,
    })),
    confState,
  };
}
