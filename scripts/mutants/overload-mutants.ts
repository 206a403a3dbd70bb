import type { Mutant } from "./mutant.ts";

/** Bugs by which an overload breaks a promise. */
export const overloadMutants: readonly Mutant[] = [
  {
    id: "E27-returned-commands-passed",
    property: "LIN",
    level: "unit",
    tests: ["packages/runtime/test/overload.test.ts"],
    patches: [
      {
        file: "packages/runtime/src/calls/waiting.ts",
        find: ".sort((a, b) => a.sequence - b.sequence)",
        replace: ".reverse()",
      },
    ],
    why: "Commands change their order in a handover.",
  },
];
