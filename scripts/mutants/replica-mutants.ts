import type { Mutant } from "./mutant.ts";

const diskQueue = "packages/runtime/src/disk/queue.ts";
const requestTable = "packages/runtime/src/calls/request-table.ts";
const whole = { level: "whole", explored: false } as const;

/** Bugs in how the components of a replica work together, in various places. */
export const spotMutants: readonly Mutant[] = [
  {
    id: "D11-log-does-not-begin-anew",
    property: "CRASH",
    ...whole,
    patches: [
      {
        file: diskQueue,
        find: "ready.snapshot, ready.entries",
        replace: "undefined, ready.entries",
      },
    ],
    why: "The log on the disk goes on behind a hole that a snapshot stands for.",
  },
  {
    id: "D13-entries-before-a-snapshot-written",
    otherRows: ["D11"],
    property: "CRASH",
    level: "unit",
    tests: ["packages/runtime/src/disk/queue.test.ts"],
    patches: [
      { file: diskQueue, find: "batch.entries.length = 0;\n    batch.bytes = 0;", replace: "" },
    ],
    why: "What waited for the disk when a snapshot took its place is written behind it.",
  },
  {
    id: "D13-full-disk-forgets-the-snapshot",
    otherRows: ["D11"],
    property: "CRASH",
    level: "unit",
    tests: ["packages/runtime/src/disk/queue.test.ts"],
    patches: [
      {
        file: diskQueue,
        find: "later.reset, later.entries",
        replace: "undefined, later.entries",
      },
    ],
    why: "What came while the disk was full is added to what it refused, but for the new beginning.",
  },
  {
    id: "S4-members-behind-the-core",
    otherRows: ["S5"],
    property: "CRASH",
    level: "unit",
    tests: ["packages/runtime/test/replica-snapshots.test.ts"],
    patches: [
      {
        file: "packages/runtime/src/members/members.ts",
        find: "if (confIndex > appliedIndex) return;",
        replace: "if (confIndex < none) return;",
      },
    ],
    why: "A change is taken for the newest, though the core has a snapshot of a later one.",
  },
  {
    id: "M13-strangers-are-served",
    otherRows: ["L12"],
    property: "LIN",
    level: "unit",
    tests: ["packages/runtime/test/frames.test.ts"],
    patches: [
      {
        file: "packages/runtime/src/loop/inbox.ts",
        find: "if (isMember(this.#components.node.confState, from)) return;",
        replace: "if (isMember(this.#components.node.confState, from) || from > 0) return;",
      },
    ],
    why: "Commands of a node that was removed are taken, and one that comes late is applied once too often.",
  },
  {
    id: "L12-answer-taken-twice",
    property: "LIN",
    level: "unit",
    tests: ["packages/runtime/src/calls/request-table.test.ts"],
    patches: [{ file: requestTable, find: "requests?.delete(requestId);", replace: "" }],
    why: "A request stays in the table after its answer, so a repeated refusal makes a call run twice.",
  },
  {
    id: "L14-answer-to-earlier-run-taken",
    property: "LIN",
    level: "unit",
    tests: ["packages/runtime/src/calls/peer-requests.test.ts"],
    patches: [{ file: requestTable, find: "this.#lastId = lastId;", replace: "this.#lastId = 0;" }],
    why: "Every run uses the same ids, so a late answer to an earlier run settles another command.",
  },
];
