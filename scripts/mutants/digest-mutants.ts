import type { Mutant } from "./mutant.ts";

const digests = "packages/runtime/src/digests/digests.ts";
const whole = { level: "whole", explored: false } as const;
const unit = { level: "unit", tests: ["packages/runtime/src/digests/digests.test.ts"] } as const;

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
    id: "D15-digests-of-other-terms-compared",
    property: "CRASH",
    ...unit,
    patches: [
      {
        file: digests,
        find: "return told.index === own.index && told.term === own.term;",
        replace: "return told.index === own.index;",
      },
    ],
    why: "States after different entries of the same index are compared.",
  },
  {
    id: "D15-one-is-a-majority",
    property: "CRASH",
    level: "unit",
    tests: ["packages/runtime/src/digests/verdict.test.ts"],
    patches: [
      {
        file: "packages/runtime/src/digests/verdict.ts",
        find: 'if (voteResult(voters, hasAgreed) !== "won") continue;',
        replace: 'if (voteResult(voters, hasAgreed) === "lost") continue;',
      },
    ],
    why: "A digest is believed before a majority has spoken for it, and who is right is called wrong.",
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
    id: "D15-restored-state-held-to-the-old-one",
    property: "CRASH",
    ...unit,
    patches: [{ file: digests, find: "this.#own = [];", replace: "this.#own = [...this.#own];" }],
    why: "A replica whose state was replaced stops for what the state before it was.",
  },
  {
    id: "D15-the-one-that-differs-serves-on",
    property: "SMS",
    ...whole,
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
    id: "D15-digests-not-told-again",
    property: "SMS",
    ...unit,
    patches: [
      {
        file: digests,
        find: "if (this.#own.length > 0 || this.#wasRestored) this.#tell([peer]);",
        replace: "if (this.#own.length < 0) this.#tell([peer]);",
      },
    ],
    why: "Who was not connected when digests were told is not compared before the next ones.",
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
