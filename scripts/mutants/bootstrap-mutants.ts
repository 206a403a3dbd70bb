import type { Mutant } from "./mutant.ts";

/** Bugs in how a group begins, and in how it is told from others of the same name. */
export const bootstrapMutants: readonly Mutant[] = [
  {
    id: "D17-other-history-merged",
    property: "LM",
    level: "unit",
    tests: ["packages/core/src/validate-message.test.ts"],
    patches: [
      {
        file: "packages/core/src/validate-message.ts",
        find: 'if (message.kind === "append-entries") validateHistory(state, message);',
        replace: "",
      },
    ],
    why: "A node takes entries of another history for the continuation of its own.",
  },
];
