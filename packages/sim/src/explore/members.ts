import {
  decodeConfChange,
  describeConfState,
  type Entry,
  hasCode,
  type MemberChange,
  newConfChange,
  type RaftNode,
  sameConfState,
  type Status,
} from "@quorate/core";
import { overlap } from "../checkers/one-change.ts";
import { Violation } from "../checking/checker.ts";
import type { Disk } from "./host-state.ts";

/** How many of a bound's changes `log` holds. An entry that leaves a joint configuration does not count. */
export function changeCountOf(log: readonly Entry[]): number {
  return changesIn(log).filter(({ data }) => decodeConfChange(data).change.changes.length > 0)
    .length;
}

/** Proposes `changes` in one entry, as a replica does. The leader must refuse if it is too early. */
export function tryChange(leader: RaftNode, changes: readonly MemberChange[]): void {
  try {
    leader.proposeChange(newConfChange(changes));
  } catch (error) {
    if (!hasCode(error, "leader_not_ready") && !hasCode(error, "change_pending")) throw error;
  }
}

/** I15 and I16, as far as one node shows them. */
export function checkChanges(status: Status, log: readonly Entry[], disk: Disk): void {
  const { id, commitIndex, appliedIndex, confState } = status;
  const changes = changesIn(log);
  if (changes.filter(({ index }) => index > commitIndex).length > 1) {
    throw new Violation("I16", `node ${id} has two changes beyond its commit index ${commitIndex}`);
  }
  const has = `node ${id} has ${describeConfState(confState)}`;
  const next = changes.find(({ index }) => index > appliedIndex);
  const coming = next && decodeConfChange(next.data).result;
  if (coming !== undefined && status.role === "leader" && !overlap(confState, coming)) {
    const then = describeConfState(coming);
    throw new Violation("I16", `${has}, and then ${then}: their majorities need not overlap`);
  }
  const applied = changes.findLast(({ index }) => index <= appliedIndex);
  if (applied === undefined) return;
  const { result } = decodeConfChange(applied.data);
  if (result !== undefined && !sameConfState(result, confState)) {
    throw new Violation("I15", `${has}, but has applied ${describeConfState(result)}`);
  }
  if (disk.hardState.commitIndex < applied.index) {
    throw new Violation("I15", `${has}, which its disk does not know to be committed`);
  }
}

/** I15: a campaign counts votes by the newest configuration that the node knows to be committed. */
export function checkCampaign(before: Status, after: Status): void {
  const { id, role, term, voters, hasUnappliedChange } = after;
  if (role !== "candidate" || term === before.term) return;
  if (voters.includes(id) && !hasUnappliedChange) return;
  const why = hasUnappliedChange ? "has not applied a committed change" : "is not a voter";
  throw new Violation("I15", `node ${id} campaigns in term ${term}, but ${why}`);
}

function changesIn(log: readonly Entry[]): readonly Entry[] {
  return log.filter(({ kind }) => kind === "conf-change");
}
