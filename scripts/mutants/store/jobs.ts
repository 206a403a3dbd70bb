import type { Mutant } from "../mutant.ts";

/** Bugs in scheduled jobs. */
export const jobMutants: readonly Mutant[] = [
  {
    id: "K31-claim-unconditional",
    property: "LIN",
    level: "store",
    explored: false,
    patches: [
      {
        file: "packages/coordinate/src/jobs/writes.ts",
        find: 'inner.comparisons.push(isAt(key, "modRevision", revision))',
        replace: "void 0",
      },
    ],
    why: "A claim overwrites whatever was written since its read: two processes run the slot.",
  },
  {
    id: "K31-spent-slots-forgotten",
    property: "LIN",
    level: "store",
    explored: false,
    patches: [
      {
        file: "packages/coordinate/src/jobs/slots.ts",
        find: "slot >= from && slot <= to",
        replace: "false",
      },
    ],
    why: "When clocks go back, slots that have run are due again.",
  },
  {
    id: "K31-success-retried",
    property: "LIN",
    level: "store",
    explored: false,
    patches: [
      {
        file: "packages/coordinate/src/jobs/moves.ts",
        find: 'ended.outcome !== "succeeded" && ',
        replace: "",
      },
    ],
    why: "A slot uses up its retries although it has succeeded.",
  },
];
