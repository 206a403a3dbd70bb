import type { Mutant } from "./mutant.ts";

const peerBook = "packages/runtime/src/network/peer-book.ts";
const memberTable = "packages/runtime/src/members/table.ts";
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
];
