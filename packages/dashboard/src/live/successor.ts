import type { NodeId } from "@quorate/core";
import type { MemberUpdate } from "@quorate/runtime";
import { CallError } from "./calls/call.ts";

/** Of the `voters` that are not down, the one with the longest log, and then the highest priority. Throws if all are. */
export function successorAmong(voters: readonly MemberUpdate[]): NodeId {
  const [best] = voters
    .filter(({ silence }) => silence?.kind !== "down")
    .toSorted(
      (one, other) => lastIndexOf(other) - lastIndexOf(one) || other.priority - one.priority,
    );
  if (best !== undefined) return best.id;
  const message = "no other voter is up: start one, or add one";
  throw new CallError({ code: "transfer_failed", message, outcome: "not-applied" });
}

function lastIndexOf({ status, silence }: MemberUpdate): number {
  return silence === undefined ? (status?.last.index ?? 0) : 0;
}
