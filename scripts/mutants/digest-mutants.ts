import type { Mutant } from "./mutant.ts";

const digests = "packages/runtime/src/digests/digests.ts";
const whole = { level: "whole", explored: false } as const;

/** Bugs in how replicas detect that their states differ. */
export const digestMutants: readonly Mutant[] = [
  {
    id: "D15-digests-of-other-indexes-compared",
    property: "CRASH",
    ...whole,
    patches: [
      {
        file: digests,
        find: "return told.index === own.index && told.term === own.term;",
        replace: "return told.index >= own.index && told.term === own.term;",
      },
    ],
    why: "States after different entries are compared, and replicas stop that are right.",
  },
  {
    id: "D15-digest-after-the-batch",
    property: "CRASH",
    ...whole,
    patches: [
      {
        file: "packages/runtime/src/state/apply-queue.ts",
        find: "every === 0 ?",
        replace: "every >= 0 ?",
      },
    ],
    why: "Entries beyond the agreed index are in the digest, on some replicas and not on others.",
  },
  {
    id: "D15-the-one-that-differs-serves-on",
    property: "SMS",
    level: "unit",
    tests: ["packages/sim/src/whole/checks/divergence.test.ts"],
    patches: [
      {
        file: digests,
        find: "if (wrong.includes(node.id)) this.#stopServing(own, known);",
        replace: "if (wrong.includes(-node.id)) this.#stopServing(own, known);",
      },
    ],
    why: "A replica that knows that its state is not the group's goes on to answer.",
  },
  {
    id: "D15-mark-not-left",
    property: "SMS",
    ...whole,
    patches: [
      {
        file: "packages/wal/src/log/open.ts",
        find: "if (found.isMarked) {",
        replace: "if (found.isMarked && found.files.length < 0) {",
      },
    ],
    why: "A replica whose state was found to be wrong starts again, from a snapshot of it perhaps.",
  },
];
