// A name is removed in two steps. First it is retired: every host stops its copies, deletes their logs, and
// reports them as lost. The name is freed only once so many have done that, that the rest can commit nothing.
import { type NodeId, none, quorum } from "@quorate/core";
import type { CatalogState, CopyRecord, GroupRecord, NameRecord } from "./state.ts";

/**
 * A name is retired once its first group is declined by most of these ids. They are an arbitrary signature,
 * and no real cluster has most of them as hosts; one or two that it may have cannot change the result.
 *
 * A change of its own would be plainer. But Quorate 0.3.0 stops at a kind of change that it does not know,
 * whereas it stores and passes on this signature, so that hosts can be upgraded and downgraded at any time.
 */
export const retirementSignature: readonly NodeId[] = [9173, 5821, 7649, 3307, 8461, 6947, 4733];

/** Whether the groups of `named` are being removed. Once that is true, it stays so until they are gone. */
export function isRetired(state: CatalogState, { first }: NameRecord): boolean {
  const declined = state.groups.get(first)?.declined ?? [];
  const needed = quorum(retirementSignature.length);
  if (declined.length < needed) return false;
  return retirementSignature.filter((id) => declined.includes(id)).length >= needed;
}

/** The groups that are not being removed, in the order of their creation. */
export function groupsInUse(state: CatalogState): GroupRecord[] {
  return [...state.groups.values()].filter(({ named }) => !isRetired(state, named));
}

/**
 * Whether a retired group can never commit again, although the copies in `running` may still run.
 *
 * During a move, the group may be on either side of the change, so both sides must have lost a majority. Half
 * of the voters would not be enough: a copy that has missed the last change counts votes as before it.
 */
export function hasLostMajority(group: GroupRecord, running: readonly CopyRecord[]): boolean {
  const { from = none, to = none } = group.move ?? {};
  return [from, to].every((absent) => {
    const voters = group.copies.filter(({ node }) => node !== absent);
    const stopped = voters.filter((copy) => !running.includes(copy));
    return voters.length === 0 || stopped.length >= quorum(voters.length);
  });
}
