import { ascending, type ConfState, isJoint, isMember, sameConfState } from "./conf-state.ts";
import { RaftError } from "./errors.ts";
import { shownForNumber } from "./given.ts";
import { isSafe, type NodeId, none } from "./ids.ts";

/**
 * How a configuration change takes effect (thesis §4.3):
 *
 * - `auto`: at once if it affects a single node, and otherwise through a joint configuration that
 *   the leader leaves automatically.
 * - `implicit`: always through a joint configuration that the leader leaves automatically.
 * - `explicit`: through a joint configuration that lasts until a change without `changes` leaves
 *   it.
 */
export type Transition = "auto" | "implicit" | "explicit";

/**
 * What a configuration change does to one node. Adding a voter as a learner demotes it, and adding
 * a learner as a voter promotes it.
 */
export interface MemberChange {
  readonly kind: "add-voter" | "add-learner" | "remove";
  /**
   * The node that is changed. Other implementations of Raft may send `none`, for a change that
   * concerns no node.
   */
  readonly id: NodeId;
}

/** One step from one configuration to the next. Without `changes`, it leaves a joint configuration. */
export interface ConfChange {
  readonly transition: Transition;
  readonly changes: readonly MemberChange[];
  /**
   * Bytes for the driver's own use, such as the addresses of new members. The core never interprets
   * them.
   */
  readonly context: Uint8Array;
}

const nothing = new Uint8Array(0);

const transitions: ReadonlySet<string> = new Set<Transition>(["auto", "implicit", "explicit"]);
const kinds: ReadonlySet<string> = new Set<MemberChange["kind"]>([
  "add-voter",
  "add-learner",
  "remove",
]);

/** The change that leaves a joint configuration. */
export const leaveJoint: ConfChange = { transition: "auto", changes: [], context: nothing };

/**
 * Creates a change of one or more nodes. By default, a change of several nodes passes through a
 * joint configuration.
 */
export function newConfChange(
  changes: readonly MemberChange[],
  transition: Transition = "auto",
  context: Uint8Array = nothing,
): ConfChange {
  return { transition, changes, context };
}

/**
 * Returns the configuration that `change` leads to if it is proposed now. Throws `invalid_change`
 * if the change is not possible after `before`, because it:
 *
 * - leaves a joint configuration when there is none, or does anything else while there is one;
 * - names an id twice, or removes a node that is not a member;
 * - leaves no voters;
 * - or changes nothing and has no context either.
 */
export function applyConfChange(before: ConfState, change: ConfChange): ConfState {
  const { transition, changes, context } = change;
  if (!transitions.has(transition)) throw invalid(`the transition is unknown: ${transition}`);
  if (!isJoint(before)) {
    const named = new Set(changes.map(({ id }) => id));
    if (named.size < changes.length) throw invalid("an id is named twice");
    for (const each of changes) checkProposed(before, each);
    const isIdle =
      changes.length > 0 && sameConfState(changes.reduce(changeMember, before), before);
    if (isIdle && context.length === 0) throw invalid("it would change nothing");
  }
  return followConfChange(before, change);
}

/** Refuses what could only be a mistake. */
function checkProposed(before: ConfState, { kind, id }: MemberChange): void {
  if (!isSafe(id) || id === none) {
    throw invalid(`a node id must be at least 1: got ${shownForNumber(id)}`);
  }
  if (!kinds.has(kind)) throw invalid(`the kind of a change is unknown: ${kind}`);
  if (kind === "remove" && !isMember(before, id)) throw invalid(`node ${id} is not a member`);
}

/**
 * Returns the configuration that a committed `change` leads to. Every node must be able to apply
 * whatever a leader has committed, and other implementations also commit changes that
 * `applyConfChange` refuses: adding a voter again, removing a node that is not a member, or
 * changing no node. Such changes have no effect.
 *
 * Throws `invalid_change` for a change that cannot follow `before` in any implementation.
 */
export function followConfChange(before: ConfState, change: ConfChange): ConfState {
  if (change.changes.length === 0) return leave(before);
  if (isJoint(before)) throw invalid("the joint configuration must be left first");
  const after = change.changes.reduce(changeMember, before);
  if (after.voters.length === 0) throw invalid("no voter would be left");
  const joint = change.transition !== "auto" || change.changes.length > 1;
  if (joint) return enter(before, after, change.transition !== "explicit");
  return { ...after, votersOutgoing: [], learnersNext: [], autoLeave: false };
}

function changeMember(confState: ConfState, { kind, id }: MemberChange): ConfState {
  if (id === none) return confState;
  const voters = confState.voters.filter((voter) => voter !== id);
  const learners = confState.learners.filter((learner) => learner !== id);
  switch (kind) {
    case "add-voter":
      return { ...confState, voters: ascending([...voters, id]), learners };
    case "add-learner":
      return { ...confState, voters, learners: ascending([...learners, id]) };
    case "remove":
      return { ...confState, voters, learners };
  }
}

/**
 * Both majorities must agree from now on; a voter that is being demoted still votes with the
 * outgoing ones.
 */
function enter(before: ConfState, after: ConfState, autoLeave: boolean): ConfState {
  if (before.voters.length === 0) throw invalid("a joint configuration needs voters to come from");
  const outgoing = new Set(before.voters);
  return {
    voters: after.voters,
    votersOutgoing: before.voters,
    learners: after.learners.filter((id) => !outgoing.has(id)),
    learnersNext: after.learners.filter((id) => outgoing.has(id)),
    autoLeave,
  };
}

function leave(before: ConfState): ConfState {
  if (!isJoint(before)) throw invalid("the configuration is not joint, so it cannot be left");
  return {
    voters: before.voters,
    votersOutgoing: [],
    learners: ascending([...before.learners, ...before.learnersNext]),
    learnersNext: [],
    autoLeave: false,
  };
}

function invalid(detail: string): RaftError {
  return new RaftError("invalid_change", detail);
}
