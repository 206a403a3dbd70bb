import {
  type ConfState,
  type EntryId,
  isJoint,
  type LogIndex,
  type NodeId,
  quorum,
  type Status,
  type Term,
  voteResult,
  votersOf,
} from "@quorate/core";
import type { SceneNode } from "../scene/scene.ts";
import type { NodeStep } from "./node-step.ts";
import type { Rule } from "./run.ts";

/** A step of a node that was up before it and after it. */
export interface RunningStep extends NodeStep {
  readonly old: Status;
  readonly now: Status;
  /** `Node 3`, to begin a sentence. */
  readonly who: string;
}

/** A rule from its parts. */
export function rule(source: string, name: string, text: string): Rule {
  return { source, name, text };
}

/** The term of the entry at `index` in a node's log; undefined if there is none, or it is not known. */
export function termAt({ status, terms }: SceneNode, index: LogIndex): Term | undefined {
  if (index === status?.last.index) return status.last.term;
  return terms.find(({ first, last }) => first <= index && index <= last)?.term;
}

/** Whether `ids` include a majority of the voters, and in a joint configuration of both sets. */
export function isMajority(confState: ConfState, ids: readonly NodeId[]): boolean {
  return voteResult(votersOf(confState), (id) => ids.includes(id)) === "won";
}

/** `node 1`, `nodes 1 and 2`, `nodes 1, 2 and 3`. */
export function nodesText(ids: readonly NodeId[]): string {
  const sorted = ids.toSorted((a, b) => a - b);
  const last = sorted.pop();
  if (last === undefined) return "no node";
  return sorted.length === 0 ? `node ${last}` : `nodes ${sorted.join(", ")} and ${last}`;
}

/** What a majority is: `3 of the 5 voters`. */
export function majorityText(confState: ConfState): string {
  const { voters, votersOutgoing } = confState;
  if (!isJoint(confState)) {
    if (voters.length === 1) return "the only voter";
    return `${quorum(voters.length)} of the ${voters.length} voters`;
  }
  const [old, next] = [nodesText(votersOutgoing), nodesText(voters)];
  return `a majority of the old voters (${old}) and one of the new (${next})`;
}

/** `entry 4`, `entries 4 to 6`. */
export function entriesText(first: LogIndex, last: LogIndex): string {
  return first === last ? `entry ${first}` : `entries ${first} to ${last}`;
}

/** `entry 4 of term 2`. */
export function entryText({ index, term }: EntryId): string {
  return `entry ${index} of term ${term}`;
}

/** How a log ends: `ends with entry 4 of term 2`, `is empty`. */
export function endText(last: EntryId): string {
  return last.index === 0 ? "is empty" : `ends with ${entryText(last)}`;
}

/** `1 tick`, `3 ticks`. */
export function ticksText(count: number): string {
  return count === 1 ? "1 tick" : `${count} ticks`;
}
