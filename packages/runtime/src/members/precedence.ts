import type { NodeId } from "@quorate/core";
import type { MemberWish } from "../api/member-wish.ts";
import type { ChangeMembers } from "./codec.ts";

/** What a new change does when it meets one that waits for learners. */
export type Precedence = "runs-beside" | "displaces" | "is-refused";

/** Decides on `wish`, which arrives while the change `waiting` waits for the state machines of `learners`. */
export function precedenceOf(
  wish: MemberWish,
  waiting: ChangeMembers,
  learners: readonly NodeId[],
): Precedence {
  // Both wishes were decoded, so their fields are in the same order.
  const isSame = JSON.stringify(wish) === JSON.stringify(waiting.wish);
  if (isSame || learners.some((id) => promotes(wish, id))) return "runs-beside";
  if (learners.some((id) => concerns(wish, id))) return "displaces";
  if (wish.kind !== "remove") return "is-refused";
  const dependsOnAllMembers = waiting.wish.kind === "set" || waiting.ifIndex !== undefined;
  return dependsOnAllMembers ? "displaces" : "runs-beside";
}

function promotes(wish: MemberWish, id: NodeId): boolean {
  return (
    (wish.kind === "promote" || (wish.kind === "add" && wish.as !== "learner")) && wish.id === id
  );
}

/** Whether `wish` decides what becomes of the member `id`. */
function concerns(wish: MemberWish, id: NodeId): boolean {
  return wish.kind === "set" || wish.id === id || (wish.kind === "replace" && wish.by.id === id);
}
