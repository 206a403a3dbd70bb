import type { Mutant } from "./mutant.ts";

const reads = "packages/runtime/src/calls/reads.ts";
const lease = "packages/runtime/src/calls/lease.ts";
const whole = { level: "whole", explored: false } as const;

/** Bugs in lease reads, and in what a node concludes about the past from its clocks. */
export const leaseMutants: readonly Mutant[] = [
  {
    id: "L5-lease-without-end",
    property: "LIN",
    ...whole,
    patches: [
      {
        file: lease,
        find: "return ageMs < lengthMs ?",
        replace: "return ageMs < Infinity ?",
      },
    ],
    why: "A leader that was confirmed once counts on its lease for as long as it takes itself for one.",
  },
  {
    id: "L5-forgotten-while-promised",
    property: "LIN",
    level: "unit",
    tests: ["packages/core/src/election.test.ts"],
    patches: [
      {
        file: "packages/core/src/election.ts",
        find: "if (options.leaseReads) {",
        replace: "if (options.leaseReads === undefined) {",
      },
    ],
    why: "A node that is told to forget its leader votes for another, whose leases count on it.",
  },
  {
    id: "L6-lease-after-a-transfer",
    property: "LIN",
    ...whole,
    patches: [
      {
        file: reads,
        find: "if (this.#components.leadership.own.hasTransferred) return none;",
        replace: "",
      },
    ],
    why: "A leader that asked another to campaign goes on to count on its lease.",
  },
];
