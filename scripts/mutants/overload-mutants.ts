import type { Mutant } from "./mutant.ts";

/** Bugs by which an overload breaks a promise, or ends a process. */
export const overloadMutants: readonly Mutant[] = [
  {
    id: "E27-renewals-wait",
    property: "AVAIL",
    level: "unit",
    tests: ["packages/runtime/test/overload.test.ts"],
    patches: [
      {
        file: "packages/runtime/src/admission/admission.ts",
        find: "if (!candidate.overtakes)",
        replace: "if (true)",
      },
    ],
    why: "An overload makes leases expire.",
  },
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
  {
    id: "E27-small-entries-not-counted",
    property: "CRASH",
    level: "unit",
    tests: ["packages/runtime/src/admission/follower-backlog.test.ts"],
    patches: [
      {
        file: "packages/runtime/src/admission/follower-backlog.ts",
        find: " || count > countMax",
        replace: "",
      },
    ],
    why: "A slow follower runs out of heap.",
  },
];
