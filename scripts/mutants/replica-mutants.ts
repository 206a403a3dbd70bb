import type { Mutant } from "./mutant.ts";

const diskQueue = "packages/runtime/src/disk/queue.ts";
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
];
