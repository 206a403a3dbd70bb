import {
  type ConfChange,
  type ConfState,
  isJoint,
  isMember,
  leaveJoint,
  type LogIndex,
  type MemberChange,
  membersOf,
  newConfChange,
  type NodeId,
  quorum,
  RaftError,
  unreachable,
} from "@quorate/core";
import type { MemberTable } from "@quorate/wire";
import type { PlanWarning, PlannedStep, MemberPlan } from "../api/member-plan.ts";
import { isOfWitness } from "../network/incarnation.ts";
import { goalOf } from "./goal.ts";
import {
  applyMembersDelta,
  contextOf,
  incarnationOf,
  type Membership,
  membershipChanged,
  memberOf,
  newMember,
} from "./table.ts";
import type { MemberWish } from "../api/member-wish.ts";

/**
 * Plans the steps from `membership` to what `wish` asks for. A joint configuration is left first: by a step
 * of its own, unless the leader leaves it automatically. New nodes start as learners, so that a commit never
 * waits for a node with an empty disk. All that remains is then a single change, which is joint if it
 * concerns several nodes. If some of the steps have already been taken, planning again gives the remaining
 * ones.
 *
 * `leader` is the node to warn about if it leaves, or `none`. Throws `invalid_change` for an impossible
 * wish, and `invalid_argument` for a malformed one.
 */
export function planMembers(membership: Membership, wish: MemberWish, leader: NodeId): MemberPlan {
  const steps: PlannedStep[] = [];
  let present = membership;
  const take = (change: ConfChange, catchUp: readonly NodeId[] = []): void => {
    const { step, after } = stepOf(present, change, catchUp, leader);
    present = after;
    steps.push(step);
  };
  if (isJoint(present.confState)) {
    if (present.confState.autoLeave) present = membershipChanged(present, leaveJoint);
    else take(leaveJoint);
  }
  const goal = goalOf(present, wish);
  const table = applyMembersDelta(present.table, { set: goal.set, removed: [] });
  const { voters, learners } = present.confState;

  const added = [...goal.voters, ...goal.learners].filter((id) => !isMember(present.confState, id));
  if (added.length > 0) take(changeOf(added, "add-learner", table));

  const promoted = [...goal.voters].filter((id) => !voters.includes(id));
  const demoted = [...goal.learners].filter((id) => voters.includes(id));
  const removed = [...voters, ...learners].filter(
    (id) => !goal.voters.has(id) && !goal.learners.has(id),
  );
  const changes: MemberChange[] = [
    ...promoted.map((id): MemberChange => ({ kind: "add-voter", id })),
    ...demoted.map((id): MemberChange => ({ kind: "add-learner", id })),
    ...removed.map((id): MemberChange => ({ kind: "remove", id })),
  ];
  if (changes.length > 0) {
    take(newConfChange(changes, "auto", contextOf(table)), promoted);
  } else if (added.length === 0 && goal.set.length > 0) {
    take(retelling(present.confState, table));
  }
  return { steps, confState: present.confState };
}

/**
 * Throws `configuration_changed` if the configuration, last changed by the entry at `changedIndex`, is no
 * longer the one at `ifIndex`. After a snapshot, `changedIndex` is only an upper bound, and other entries do
 * not change it, so this is not a test for equality.
 */
export function checkUnchanged(changedIndex: LogIndex, ifIndex: LogIndex | undefined): void {
  if (ifIndex === undefined || changedIndex <= ifIndex) return;
  const changed = `entry ${changedIndex} changed the configuration, after ${ifIndex}`;
  throw new RaftError("configuration_changed", changed);
}

/** A change that keeps all roles as they are and tells the group that its members are as in `table`. */
export function retelling(confState: ConfState, table: MemberTable): ConfChange {
  // Lists every member, so that the change is not empty even if the group knows nothing about them.
  const set = membersOf(confState).map((id) => memberOf(table, id) ?? newMember(id, ""));
  const told = applyMembersDelta(table, { set, removed: [] });
  return changeOf(confState.voters.slice(0, 1), "add-voter", told);
}

/** How many voters may fail, whichever they are, without stopping the group (thesis §4.3 when joint). */
export function faultsToleratedBy({ voters, votersOutgoing }: ConfState): number {
  const majorities = votersOutgoing.length > 0 ? [voters, votersOutgoing] : [voters];
  return Math.min(...majorities.map(({ length }) => length - quorum(length)));
}

function changeOf(
  ids: readonly NodeId[],
  kind: "add-voter" | "add-learner",
  table: MemberTable,
): ConfChange {
  const changes = ids.map((id): MemberChange => ({ kind, id }));
  return newConfChange(changes, "auto", contextOf(table));
}

function stepOf(
  before: Membership,
  change: ConfChange,
  catchUp: readonly NodeId[],
  leader: NodeId,
): { step: PlannedStep; after: Membership } {
  const entered = membershipChanged(before, change);
  const joint = isJoint(entered.confState) ? entered.confState : undefined;
  const after = joint === undefined ? entered : membershipChanged(entered, leaveJoint);
  const step: Omit<PlannedStep, "warnings"> = {
    change,
    catchUp,
    joint,
    confState: after.confState,
    faultsToleratedJoint: joint && faultsToleratedBy(joint),
    faultsTolerated: faultsToleratedBy(after.confState),
  };
  const stateCount = checkWitnesses(before, after);
  const warnings = warningsOf(before.confState, step, leader).map((warning) =>
    stateCount === 1 && after.confState.voters.length > 1 && warning.kind === "no-faults-tolerated"
      ? {
          ...warning,
          message: `${warning.message}, and the loss of its only voter with state loses all data`,
        }
      : warning,
  );
  return { step: { ...step, warnings }, after };
}

/**
 * Throws `invalid_change` if a step adds a second witness to the voters, or leaves only witnesses. Returns
 * how many voters with state there are after it.
 */
function checkWitnesses(before: Membership, after: Membership): number {
  const witnessesOf = ({ confState, table }: Membership): NodeId[] =>
    confState.voters.filter((id) => isOfWitness(incarnationOf(table, id)));
  const witnesses = witnessesOf(after);
  const stateCount = after.confState.voters.length - witnesses.length;
  if (stateCount === 0 && witnesses.length > 0) {
    throw new RaftError("invalid_change", "no voter with state would be left, only a witness");
  }
  if (witnesses.length > Math.max(1, witnessesOf(before).length)) {
    const reason = `nodes ${witnesses.join(" and ")} are witnesses, and only one may vote: use replace`;
    throw new RaftError("invalid_change", reason);
  }
  return stateCount;
}

/** Warns about what the step changes. If the voters stay the same, there is nothing to warn about. */
function warningsOf(
  before: ConfState,
  step: Omit<PlannedStep, "warnings">,
  leader: NodeId,
): PlanWarning[] {
  const { voters } = step.confState;
  const voted = [...before.voters, ...before.votersOutgoing];
  const stays = voters.every((id) => voted.includes(id));
  if (stays && voted.every((id) => voters.includes(id))) return [];
  const warnings: PlanWarning["kind"][] = [];
  const tolerated = Math.min(step.faultsTolerated, step.faultsToleratedJoint ?? Infinity);
  if (tolerated === 0) warnings.push("no-faults-tolerated");
  if (voters.length % 2 === 0) warnings.push("even-voters");
  if (voted.includes(leader) && !voters.includes(leader)) warnings.push("leader-leaves");
  return warnings.map((kind) => ({ kind, message: textOf(kind, step, leader) }));
}

function textOf(
  kind: PlanWarning["kind"],
  step: Omit<PlannedStep, "warnings">,
  leader: NodeId,
): string {
  const { length } = step.confState.voters;
  switch (kind) {
    case "no-faults-tolerated":
      return step.faultsTolerated > 0
        ? "during the change, the failure of one voter stops the group"
        : "the failure of one voter stops the group";
    case "even-voters":
      return `${length} voters tolerate no more failures than ${length - 1} would`;
    case "leader-leaves":
      return `node ${leader}, the leader, hands leadership over`;
    default:
      return unreachable(kind);
  }
}
