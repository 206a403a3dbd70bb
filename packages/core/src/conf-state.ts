import type { NodeId } from "./ids.ts";
import type { Voters } from "./quorum.ts";

/**
 * Who takes part in a group, and how (§6, thesis §4). A plain value: every list is in ascending
 * order, without duplicates.
 *
 * Invariants: no learner is also a voter, incoming or outgoing; every id in `learnersNext` is in
 * `votersOutgoing` but not in `voters`; unless the configuration is joint, `learnersNext` is empty
 * and `autoLeave` is false.
 */
export interface ConfState {
  /** The voters; in a joint configuration, those of the new one. */
  readonly voters: readonly NodeId[];
  /** In a joint configuration, the voters of the old one, which need a majority of their own. */
  readonly votersOutgoing: readonly NodeId[];
  /** Nodes that receive the log but do not vote (thesis §4.2.1). */
  readonly learners: readonly NodeId[];
  /** Outgoing voters that become learners when the joint configuration is left. */
  readonly learnersNext: readonly NodeId[];
  /** Whether the leader leaves this joint configuration automatically. */
  readonly autoLeave: boolean;
}

/**
 * The configuration of a node that is about to join a group: it has no members. Such a node is
 * silent until a leader replicates to it.
 */
export const emptyConfState: ConfState = {
  voters: [],
  votersOutgoing: [],
  learners: [],
  learnersNext: [],
  autoLeave: false,
};

/** Returns the configuration in which all of `voters` vote, and there are no learners. */
export function confStateOf(voters: Iterable<NodeId>): ConfState {
  return { ...emptyConfState, voters: ascending(voters) };
}

/** Returns `ids` in ascending order, without duplicates. */
export function ascending(ids: Iterable<NodeId>): NodeId[] {
  return [...new Set(ids)].sort((a, b) => a - b);
}

/** Whether the configuration is joint, so that two majorities must agree (thesis §4.3). */
export function isJoint(confState: ConfState): boolean {
  return confState.votersOutgoing.length > 0;
}

/** Whether `id` receives the log, as a voter or as a learner. */
export function isMember({ voters, votersOutgoing, learners }: ConfState, id: NodeId): boolean {
  return voters.includes(id) || votersOutgoing.includes(id) || learners.includes(id);
}

/**
 * Every node that receives the log, in ascending order. A demoted voter stays among the outgoing
 * ones until it becomes a learner.
 */
export function membersOf({ voters, votersOutgoing, learners }: ConfState): NodeId[] {
  return ascending([...voters, ...votersOutgoing, ...learners]);
}

/** Returns the sets of voters of which a majority must agree. */
export function votersOf(confState: ConfState): Voters {
  return { incoming: new Set(confState.voters), outgoing: new Set(confState.votersOutgoing) };
}

/** Whether two configurations are equal. */
export function sameConfState(a: ConfState, b: ConfState): boolean {
  return (
    sameIds(a.voters, b.voters) &&
    sameIds(a.votersOutgoing, b.votersOutgoing) &&
    sameIds(a.learners, b.learners) &&
    sameIds(a.learnersNext, b.learnersNext) &&
    a.autoLeave === b.autoLeave
  );
}

function sameIds(a: readonly NodeId[], b: readonly NodeId[]): boolean {
  return a.length === b.length && a.every((id, offset) => id === b[offset]);
}

/** What is wrong with `confState`, or undefined if it is valid. */
export function confStateFlaw(confState: ConfState): string | undefined {
  const { voters, votersOutgoing, learners, learnersNext, autoLeave } = confState;
  for (const ids of [voters, votersOutgoing, learners, learnersNext]) {
    let last = 0;
    for (const id of ids) {
      if (!Number.isSafeInteger(id) || id <= last) {
        return "the ids must be integers of at least 1, ascending, each once";
      }
      last = id;
    }
  }
  const voting = new Set([...voters, ...votersOutgoing]);
  if (learners.some((id) => voting.has(id))) return "a learner cannot vote";
  const outgoing = new Set(votersOutgoing);
  const staying = new Set(voters);
  if (learnersNext.some((id) => !outgoing.has(id) || staying.has(id))) {
    return "who is to become a learner is an outgoing voter and does not stay";
  }
  if (voters.length === 0 && learners.length > 0) return "nobody learns where nobody votes";
  if (votersOutgoing.length === 0) {
    return autoLeave ? "only a joint configuration is left by itself" : undefined;
  }
  return voters.length === 0 ? "a joint configuration leads to at least one voter" : undefined;
}
