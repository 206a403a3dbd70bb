import type { NodeId } from "@quorate/core";
import { etcdError } from "../api/errors.ts";
import type { Listed } from "./member-list.ts";

/** Throws unless the members that run would be a majority with one more voter. One alone may always grow. */
export function checkGrowth(members: readonly Listed[], reached: readonly NodeId[]): void {
  const voters = members.filter(({ isLearner }) => !isLearner);
  if (voters.length > 1) checkMajority(voters, voters.length + 1, reached);
}

/** Throws unless the members that run would be a majority without `leaver`. */
export function checkRemoval(
  members: readonly Listed[],
  leaver: Listed,
  reached: readonly NodeId[],
): void {
  const voters = members.filter(({ isLearner, id }) => !isLearner && id !== leaver.id);
  if (!leaver.isLearner) checkMajority(voters, voters.length, reached);
}

function checkMajority(voters: readonly Listed[], count: number, reached: readonly NodeId[]): void {
  const isMajority = (some: readonly Listed[]): boolean => 2 * some.length > count;
  if (!isMajority(voters.filter(({ name }) => name !== ""))) throw etcdError("notEnoughStarted");
  if (!isMajority(voters.filter(({ node }) => reached.includes(node)))) {
    throw etcdError("unhealthy");
  }
}
