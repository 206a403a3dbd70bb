import {
  explain,
  explainGroup,
  type Finding,
  type GroupReport,
  type ReplicaStatus,
} from "@quorate/runtime";
import { Violation } from "../../checking/checker.ts";
import type { WholeWorld } from "../world/world.ts";

/** Asks all running replicas what is wrong, as an operator would, and checks what they say. */
export function checkExplanations<Query, Answer>({ hosts, log }: WholeWorld<Query, Answer>): void {
  const statuses = hosts.flatMap(({ replica }) => replica?.status() ?? []);
  const mayBeApart = hosts.some(({ hasLostLog }) => hasLostLog);
  const alone = hosts.filter(({ damage }) => damage === "apart").map(({ id }) => id);
  for (const some of comparable(statuses, alone)) {
    checkStatuses(some, log.strays.size > 0, mayBeApart);
  }
}

/**
 * The statuses that can be checked together. A node in `alone` leads a group of its own, possibly in the same
 * term as the other leader, and only origins can tell an operator that these are two groups.
 */
export function comparable(
  statuses: readonly ReplicaStatus[],
  alone: readonly number[],
): readonly (readonly ReplicaStatus[])[] {
  if (statuses.every(({ origin }) => origin !== undefined)) return [statuses];
  const apart = statuses.filter(({ id }) => alone.includes(id));
  return [statuses.filter((one) => !apart.includes(one)), ...apart.map((one) => [one])];
}

/** Where a sentence lacks a value, or has an impossible one. */
const hole = /undefined|NaN|Infinity|\[object|(?<![\w.])-\d/;

/** Whether no value is missing from `text`. */
export function isComplete(text: string): boolean {
  return !hole.test(text);
}

/**
 * Checks how replicas with these statuses explain themselves. Whatever is wrong with them, they must say it
 * in whole sentences, and must not report what the other checkers know to be false. `mayDiffer` says whether
 * the state of one of them was altered, and `mayBeApart` whether one started anew without its log.
 */
export function checkStatuses(
  statuses: readonly ReplicaStatus[],
  mayDiffer: boolean,
  mayBeApart = false,
): void {
  const reports = statuses.map((status): GroupReport => {
    const findings = explain(status);
    return { kind: "reached", endpoint: `node ${status.id}`, status: { ...status, findings } };
  });
  for (const finding of explainGroup(reports)) {
    const { code, message, remedy } = finding;
    const isPossible = code === "different_groups" ? mayBeApart : mayBe(finding, mayDiffer);
    if (isComplete(message) && isComplete(remedy) && isPossible) continue;
    throw new Violation("contract", `replicas report ${code}: ${message} ${remedy}`);
  }
}

function mayBe({ code, severity }: Finding, mayDiffer: boolean): boolean {
  switch (code) {
    case "two_leaders":
      return false;
    case "configurations_differ":
      return severity !== "error";
    case "states_differ":
      return mayDiffer;
    default:
      return true;
  }
}
