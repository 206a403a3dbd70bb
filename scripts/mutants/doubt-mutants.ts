import type { Mutant } from "./mutant.ts";

const election = "packages/core/src/election.ts";
const doubt = "packages/core/src/doubt.ts";
const recovery = "packages/wal/src/log/recovery.ts";
const ofCore = { level: "unit", tests: ["packages/core/src/doubt.test.ts"] } as const;
const ofLog = { level: "unit", tests: ["packages/wal/test/sparse.test.ts"] } as const;

/** Bugs in the treatment of a last write that looks torn, but may have been acknowledged. */
export const doubtMutants: readonly Mutant[] = [
  {
    ...ofCore,
    id: "D6-votes-despite-doubt",
    property: "LC",
    patches: [
      { file: election, find: "doubtedEntry(state) ?? state.log.last", replace: "state.log.last" },
    ],
    why: "A node votes for a log that lacks an entry which the node had acknowledged and then lost.",
  },
  {
    ...ofCore,
    id: "D6-own-vote-despite-doubt",
    property: "LC",
    patches: [{ file: election, find: "id !== state.id || mayCountOwn", replace: "true" }],
    why: "A node that has lost an acknowledged entry helps to elect itself.",
  },
  {
    ...ofCore,
    id: "D6-doubt-ends-in-the-same-term",
    property: "LC",
    patches: [{ file: doubt, find: "term <= doubt.last.term || ", replace: "" }],
    why: "A voter counts as lacking the lost entry, although it may yet receive it.",
  },
  {
    ...ofCore,
    id: "D6-doubt-never-ends",
    property: "LIVE",
    patches: [{ file: doubt, find: "if (last === undefined) return", replace: "return" }],
    why: "A group whose members all lost power during a write never elects a leader again.",
  },
  {
    ...ofLog,
    id: "D6-doubt-is-forgotten",
    property: "LC",
    patches: [
      { file: recovery, find: "await reserve.lend(() => this.#keepDoubt(disk));", replace: "" },
    ],
    why: "After a second restart, a node no longer knows that it may have lost entries.",
  },
  {
    ...ofLog,
    id: "D6-close-mark-is-ignored",
    property: "DUR",
    patches: [{ file: recovery, find: "this.#checkClosed(closed);", replace: "" }],
    why: "After a clean stop, damage to the last batch is taken for a torn write.",
  },
];
