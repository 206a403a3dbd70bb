import { styleText } from "node:util";
import type { NodeStatus } from "@quorate/client";
import { membersOf, type NodeId, none } from "@quorate/core";
import {
  conditionOf,
  type Finding,
  type GroupUpdate,
  healthOf,
  isOneGroup,
  type MemberUpdate,
  nextCost,
  nextLoss,
  overdueMs,
} from "@quorate/runtime";
import { printable } from "../shell/printable.ts";

const colors = { good: "green", warning: "yellow", error: "red", muted: [] } as const;

/** Whether the group is healthy, and what the next loss would cost, in the words of the dashboard. */
export function openingLines(
  statuses: readonly NodeStatus[],
  findings: readonly Finding[],
): string[] {
  const update = updateOf(statuses, findings);
  if (update === undefined) {
    return [
      styleText(
        "red",
        "The health of the group is not known, since no running member has reported it.",
      ),
    ];
  }
  const index = Math.max(...update.members.map(({ status }) => status?.commitIndex ?? none));
  const condition = conditionOf(update, [{ atMs: update.atMs, index }]);
  const health = healthOf(update, condition, "command");
  const next = nextCost(update, condition, "command");
  const hasJobTrouble = findings.some(
    ({ code, severity }) => code.startsWith("job_") && severity !== "info",
  );
  const jobs = hasJobTrouble ? " At least one job needs attention." : "";
  return [
    styleText(colors[condition.tone], printable(health.text) + jobs),
    `next loss: ${styleText(colors[next.tone], next.text)}`,
    ...next.notes.map((note) => `  ${printable(note)}`),
  ];
}

/** The group of the member that knows best. Members that were not asked are judged by what the others say. */
function updateOf(
  statuses: readonly NodeStatus[],
  findings: readonly Finding[],
): GroupUpdate | undefined {
  const ranked = statuses
    .filter(reportsContacts)
    .toSorted(
      (a, b) =>
        b.confIndex - a.confIndex ||
        b.term - a.term ||
        Number(b.role === "leader") - Number(a.role === "leader"),
    );
  const reporter = ranked.find(isRunningMember);
  if (reporter === undefined) return undefined;
  const { clusterId, confState } = reporter;
  const asked = ranked.filter((status) => isOneGroup(status, reporter));
  const witnesses = asked.filter(isRunningMember);
  const members = membersOf(confState).map((id): MemberUpdate => {
    const status = asked.find((one) => one.id === id);
    const role = confState.learners.includes(id) ? "learner" : "voter";
    const member = { id, role, address: "", priority: 0, samples: [], events: [] } as const;
    if (status !== undefined) return { status, heardAtMs: 0, ...member };
    const kind = isDown(id, witnesses) ? "down" : "unseen";
    return { silence: { kind, reason: `Node ${id} has given no status.` }, ...member };
  });
  const hasStore = reporter.store !== undefined;
  return {
    clusterId,
    reporter: reporter.id,
    atMs: 0,
    mayWrite: false,
    hasStore,
    members,
    findings,
  };
}

/** The client accepts a status without these fields. */
function reportsContacts({ peers, strain }: Partial<NodeStatus>): boolean {
  return peers !== undefined && strain !== undefined;
}

function isRunningMember({ id, state, confState }: NodeStatus): boolean {
  return (state === "running" || state === "full") && membersOf(confState).includes(id);
}

/** A leader knows best, since followers do not talk to one another. */
function isDown(id: NodeId, witnesses: readonly NodeStatus[]): boolean {
  const leader = witnesses.find(({ role }) => role === "leader");
  const answers = (leader ? [leader] : witnesses).flatMap((witness) => hears(witness, id) ?? []);
  return answers.length > 0 && !answers.includes(true);
}

/** Undefined if `witness` cannot tell, as a learner without a leader cannot of another learner. */
function hears(witness: NodeStatus, id: NodeId): boolean | undefined {
  const { role, leader, forming, peers, electionTimeoutMs } = witness;
  const expectsMessages = role === "leader" || id === leader;
  if (!expectsMessages && leader !== none && nextLoss(witness) !== undefined) {
    return forming?.instances.find((one) => one.id === id)?.health !== "silent";
  }
  const contact = peers.find((one) => one.id === id);
  if (contact?.connected !== true || !expectsMessages) return contact?.connected;
  const follower = role === "leader" ? id : witness.id;
  return overdueMs(witness, follower, contact.heardAgoMs ?? contact.forMs) <= 2 * electionTimeoutMs;
}
