import type { Mutant } from "../mutant.ts";
import { keeper, runtime } from "./catchers.ts";

/** Bugs in which entries a witness may drop or skip. */
export const witnessSkippingMutants: readonly Mutant[] = [
  {
    id: "M19-two-members-may-lack",
    ...keeper,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/witness/rules.ts`,
        find: "quorum(voters.length) - witnessCount - 1",
        replace: "quorum(voters.length) - witnessCount",
      },
    ],
    why: "The witness drops what some majority has on no voter with state.",
  },
  {
    id: "M19-skips-despite-hidden-change",
    ...keeper,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/witness/group-view.ts`,
        find: "this.mayMissChange() ? awaited",
        replace: "false ? awaited",
      },
    ],
    why: "A new leader lets the witness skip what the new voter of its predecessor's change lacks.",
  },
];
