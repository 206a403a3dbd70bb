import type { Mutant } from "./mutant.ts";

const reads = "packages/runtime/src/calls/reads.ts";
const network = "packages/runtime/src/network";
const ofReads = ["packages/runtime/test/late-reads.test.ts"];
const ofPieces = [`${network}/paced.test.ts`];

/** Bugs in the use of late answers to reads, and in frames that wait or travel in fragments. */
export const slowLinkMutants: readonly Mutant[] = [
  {
    id: "L3-late-answer-for-all-reads",
    property: "LIN",
    level: "unit",
    tests: ofReads,
    patches: [{ file: reads, find: "of late.reads)", replace: "of this.#pending)" }],
    why: "A late answer also serves the reads that began after its request.",
  },
  {
    id: "L3-late-answer-for-any-request",
    property: "LIN",
    level: "unit",
    tests: ofReads,
    patches: [
      {
        file: reads,
        find: "this.#overdue.get(readId);",
        replace: "[...this.#overdue.values()].at(-1);",
      },
    ],
    why: "A late answer is taken for that of the newest overdue request.",
  },
  {
    id: "L3-late-answer-of-any-term",
    property: "LIN",
    level: "unit",
    tests: ofReads,
    patches: [{ file: reads, find: " || late.term !== term", replace: "" }],
    why: "An answer from another term counts as evidence for the term of its request.",
  },
  {
    id: "L2-late-refusal-as-answer",
    property: "LIN",
    level: "unit",
    tests: ofReads,
    patches: [{ file: reads, find: "term || index === none) return;", replace: "term) return;" }],
    why: "A late refusal lets its reads go ahead at once.",
  },
  {
    id: "L4-late-index-not-awaited",
    property: "LIN",
    level: "unit",
    tests: ofReads,
    patches: [
      {
        file: reads,
        find: "(lacksIndex) this.#await(read, index)",
        replace: "(lacksIndex) this.#await(read, none)",
      },
    ],
    why: "A read with a late answer does not wait until its index is applied.",
  },
  {
    id: "L5-late-answer-counts-from-now",
    property: "LIN",
    level: "unit",
    tests: ofReads,
    patches: [{ file: reads, find: "began: late.began", replace: "began: this.#cache.moment()" }],
    why: "A late answer passes for fresh evidence, so local reads are staler than they allow.",
  },
  {
    id: "L12-first-piece-repeated",
    property: "LIN",
    level: "unit",
    tests: ofPieces,
    patches: [
      {
        file: `${network}/piece-writer.ts`,
        find: "lost.length > 0 && received === 0",
        replace: "false",
      },
    ],
    why: "A restarted peer is sent a whole stream again, and takes its commands a second time.",
  },
  {
    id: "D18-freed-while-paced",
    property: "SMS",
    level: "unit",
    tests: ofPieces,
    patches: [
      { file: `${network}/paced.ts`, find: "link.addUnsent(buffers);", replace: "void link;" },
    ],
    why: "Buffers are freed while their frames wait for room in the window.",
  },
  {
    id: "D18-reused-before-receipt",
    property: "SMS",
    level: "unit",
    tests: ofPieces,
    patches: [
      {
        file: `${network}/piece-writer.ts`,
        find: "const onConfirmed = borrow?.();",
        replace: "const onConfirmed = undefined;",
      },
    ],
    why: "The memory of a snapshot's chunk is used again while its pieces may be repeated.",
  },
];
