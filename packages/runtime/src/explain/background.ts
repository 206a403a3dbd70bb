import { none, punctuated } from "@quorate/core";
import type { FailingTask } from "../api/background.ts";
import type { Finding, FindingCode } from "../api/finding.ts";
import { beginsWithCode, pinWait } from "../api/peer-texts.ts";
import type { ReplicaStatus } from "../api/status.ts";
import { contactOf, counted, span } from "./words.ts";
import type { TaskName } from "../time/background-task.ts";

/** What a task does, what its failure costs, and where to look. */
type Words = readonly [action: string, cost: string, remedy?: string];

const ofSnapshots = {
  "take-snapshot": [
    "take a snapshot",
    "Its log grows until it can.",
    "Check `save` or `appliedIndex` of the state machine, and the disk.",
  ],
  "send-snapshot": [
    "send a snapshot",
    "The receiver cannot catch up without one.",
    "Check `pin` and `chunks` of a durable state machine, and the findings of the receiver. After " +
      "transferLeadership, another member sends the snapshot.",
  ],
  "receive-snapshot": [
    "receive a snapshot",
    "It cannot catch up without one.",
    "Check that the state machine has `snapshots`, and that the disk has room for the state.",
  ],
  "release-state": [
    "release a pinned state",
    "The state machine may still hold that state.",
    "Check `release` of the state machine, and free by hand what it has left behind.",
  ],
} satisfies { readonly [Name in TaskName]?: Words };

const diskRemedy =
  "Check the disk, and how many files the process has open. The work is retried by itself.";

const ofDisks = {
  "compact-log": ["compact its log", "The log grows until it can.", diskRemedy],
  "read-log": [
    "read its log",
    "It asks other members for those entries, and cannot start again while they are unreadable.",
    diskRemedy,
  ],
  "write-log": ["create the next file of its log", "It stores nothing until it can.", diskRemedy],
  "keep-reserve": ["adjust its reserve of disk space", "A full disk may stay full.", diskRemedy],
  "read-snapshot": ["read the snapshot that it has received", "It applies nothing.", diskRemedy],
  "record-founders": ["record the founders of its group", "It cannot vote yet.", diskRemedy],
  "write-instance-state": [
    "write the file instance.state",
    "It may be unable to continue its group after a loss.",
    diskRemedy,
  ],
  "open-copy": [
    "open a copy",
    "That group has one copy less.",
    "Check `restore`, `save` and `appliedIndex` of the state machine, and the disk.",
  ],
} satisfies { readonly [Name in TaskName]?: Words };

const ofProposals: Record<
  Exclude<TaskName, keyof typeof ofSnapshots | keyof typeof ofDisks>,
  Words
> = {
  "report-version": ["record which commands the members have", "New commands may be refused."],
  "upgrade-format": [
    "update the format or the limits of its group",
    "Newer features may be refused.",
  ],
  "expire-leases": ["end expired leases", "Their locks and keys stay."],
  "expire-keys": ["remove expired keys", "Those keys still take memory."],
  "record-leases": ["record the time that leases have left", "A restart may prolong those leases."],
  "raise-revision": ["raise the revision after a restore", "Calls wait until it can."],
  "change-members": [
    "change the members",
    "The group may have fewer working voters than it could.",
  ],
  "change-catalog": ["change the catalog", "Groups are not created, moved or removed."],
  "move-copy": ["move a copy", "The copy stays where it is."],
};

/** The findings under which every proposal may fail, so that a task's failure is no news. */
const standstills: ReadonlySet<FindingCode> = new Set([
  "disk_full",
  "thread_pool_full",
  "disk_stuck",
  "no_majority",
  "leader_silent",
  "commit_stalled",
  "apply_stalled",
  "apply_slow",
  "overloaded",
]);

/** The work in the background that keeps failing or hangs, unless one of the `others` is the cause. */
export function explainBackground(
  status: ReplicaStatus,
  others: readonly Finding[],
): readonly Finding[] {
  const codes = others.map(({ code }) => code);
  return (status.failingTasks ?? [])
    .filter((task) => !isExplained(task, status, codes))
    .map((task) => findingOf(task, status));
}

function isExplained(
  { name, peer, reason, failureCount }: FailingTask,
  status: ReplicaStatus,
  codes: readonly FindingCode[],
): boolean {
  if (Object.hasOwn(ofProposals, name)) {
    return status.leader === none || codes.some((code) => standstills.has(code));
  }
  if (failureCount === 0) {
    if (reason === pinWait) return codes.includes("apply_stalled");
    return codes.includes("disk_stuck") || codes.includes("thread_pool_full");
  }
  if (peer === undefined) return beginsWithCode(reason, "disk_full") && codes.includes("disk_full");
  if (peer === status.witnessTrouble?.id && codes.includes("witness_cannot_skip")) return true;
  // A busy receiver is restoring an earlier snapshot, and says so itself if that takes too long.
  return beginsWithCode(reason, "busy") || contactOf(status, peer)?.connected !== true;
}

function findingOf(
  { name, peer, failureCount, reason, forMs }: FailingTask,
  { id }: ReplicaStatus,
): Finding {
  const known = new Map<string, Words>(
    Object.entries({ ...ofSnapshots, ...ofDisks, ...ofProposals }),
  );
  const [
    action,
    cost,
    remedy = "Fix the cause that this message names. The work is retried by itself.",
  ] = known.get(name) ?? [`finish the task ${name}`, ""];
  const cause =
    failureCount === 0
      ? `it has waited ${span(forMs)} for ${reason}`
      : `${counted(failureCount, "attempt has", "attempts have")} failed in ${span(forMs)} (${reason})`;
  const to = peer === undefined ? "" : ` to node ${peer}`;
  return {
    code: Object.hasOwn(ofSnapshots, name) ? "snapshot_failing" : "task_failing",
    severity: "warning",
    message: `Node ${id} cannot ${action}${to}: ${punctuated(cause)} ${cost}`.trimEnd(),
    remedy: failureCount === 0 ? `${remedy} If the wait never ends, restart node ${id}.` : remedy,
    subject: name,
    ...(peer !== undefined && { peers: [peer] }),
  };
}
