import { isMember, type NodeId } from "@quorate/core";
import { Violation } from "../../checking/checker.ts";
import type { GroupShadow } from "../checkers/group-shadow.ts";
import type { OperationRecord } from "../world/operators.ts";
import { reachOf, wishIn } from "../plan/wish-text.ts";

/**
 * Checks the configurations of a group by what operators were told. Every new member must have been requested
 * by an operation that was not reported as failed, and so must every removal.
 */
export function checkOperations(
  founders: readonly NodeId[],
  ids: readonly NodeId[],
  group: GroupShadow,
  records: readonly OperationRecord[],
): void {
  const reaches = records.flatMap(({ operation, ending }) => {
    return operation.kind === "change" ? [{ ...reachOf(wishIn(operation.wish)), ending }] : [];
  });
  for (const id of ids) {
    const wasMember = group.all.some((confState) => isMember(confState, id));
    const mayBeAdded = reaches.some(({ added, ending }) => {
      // A node that could not catch up remains a learner.
      const isOpen = ending.kind !== "failed" || ending.code === "catch_up_failed";
      return isOpen && added.includes(id);
    });
    if (wasMember && !founders.includes(id) && !mayBeAdded) {
      throw new Violation("contract", `node ${id} became a member, and nobody may have added it`);
    }
    const mayBeRemoved = reaches.some(({ removes, ending }) => {
      return ending.kind !== "failed" && removes(id);
    });
    if (group.removed.has(id) && !mayBeRemoved) {
      throw new Violation("contract", `node ${id} was removed, and nobody may have asked for it`);
    }
  }
}
