import type { Mutant } from "./mutant.ts";

const peerBook = "packages/runtime/src/network/peer-book.ts";
const memberTable = "packages/runtime/src/members/table.ts";
const memberGoal = "packages/runtime/src/members/goal.ts";
const recorder = "packages/runtime/src/members/recorder.ts";
const whole = { level: "whole", explored: false } as const;

/** Bugs in which nodes are admitted, and under which id. */
export const identityMutants: readonly Mutant[] = [
  {
    id: "D10-other-log-let-in",
    property: "LC",
    ...whole,
    patches: [
      {
        file: peerBook,
        find: "if (known !== undefined && sameBytes(known, incarnation)) return undefined;",
        replace: "if (known !== undefined) return undefined;",
      },
    ],
    why: "A node that lost its disk is let in under its old id.",
  },
  {
    id: "D10-log-known-to-peers-only",
    property: "LC",
    level: "unit",
    tests: ["packages/sim/src/whole/world/world.test.ts"],
    patches: [
      {
        file: memberTable,
        find: ".map(({ id, address, incarnation }) => ({ id, address, incarnation }));",
        replace: ".map(({ id, address }) => ({ id, address, incarnation: undefined }));",
      },
    ],
    why: "Which log a node came with is forgotten by those who start again, and they let in another.",
  },
  {
    id: "D10-other-log-recorded",
    property: "LC",
    level: "unit",
    tests: ["packages/runtime/src/members/recorder.test.ts"],
    patches: [
      {
        file: recorder,
        find: "incarnation: known.incarnation ?? said.incarnation };",
        replace: "incarnation: said.incarnation };",
      },
    ],
    why: "Who comes with another log, and another address, is known by it from then on.",
  },
  {
    id: "D11-bare-snapshot-taken",
    property: "CRASH",
    level: "unit",
    tests: ["packages/runtime/test/frames.test.ts"],
    patches: [
      { file: "packages/runtime/src/loop/inbox.ts", find: '"install-snapshot",', replace: "" },
    ],
    why: "A peer tells the core of a snapshot whose state is nowhere.",
  },
  {
    id: "D10-removed-id-given-again",
    otherRows: ["M13"],
    property: "LC",
    level: "unit",
    tests: ["packages/runtime/src/members/plan.test.ts"],
    patches: [
      {
        file: memberGoal,
        find: "checkNotRemoved(membership, id);\n  if (isMember(confState, id)) {",
        replace: "if (isMember(confState, id)) {",
      },
    ],
    why: "A node is added under the id of one that was removed.",
  },
  {
    id: "D10-tombstones-not-kept",
    otherRows: ["M13"],
    property: "LC",
    ...whole,
    patches: [
      {
        file: memberTable,
        find: "const removed = ascending([...table.removed, ...delta.removed]);",
        replace: "const removed = ascending(delta.removed);",
      },
    ],
    why: "Who was removed is forgotten with the next change, and may come back.",
  },
  {
    id: "D10-removal-leaves-no-tombstone",
    otherRows: ["M13"],
    property: "LC",
    level: "unit",
    tests: ["packages/runtime/src/members/table.test.ts"],
    patches: [
      { file: memberTable, find: "table: afterLeaving(told, left) };", replace: "table: told };" },
    ],
    why: "A node that leaves the configuration is not told so, and its id is free for another.",
  },
];
