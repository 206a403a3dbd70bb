import type { Mutant } from "../mutant.ts";
import { changes, keeper, runtime } from "./catchers.ts";

/** Bugs in how commands pause for a change of the voters, and in what a new leader concludes from that. */
export const witnessChangeMutants: readonly Mutant[] = [
  {
    id: "M19-change-awaits-commit-only",
    ...keeper,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/witness/voter-changes.ts`,
        find: "votersLacking(voters, this.#components.node.lastIndex,",
        replace: "votersLacking(voters, this.#components.node.commitIndex,",
      },
    ],
    why: "A new voter lacks what the old voters commit together with the change.",
  },
  {
    id: "M19-every-leader-pauses",
    ...keeper,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/witness/pausing-terms.ts`,
        find: "?? Infinity",
        replace: "?? 0",
      },
    ],
    why: "A new leader relies on a pause that its predecessor of an earlier release has not made.",
  },
  {
    id: "M19-pause-covers-whole-term",
    ...keeper,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/witness/pausing-terms.ts`,
        find: "this.#indexes.set(term, index);",
        replace: "this.#indexes.set(term, 0);",
      },
    ],
    why: "A new leader relies on a pause for a change that was proposed before the witness was known.",
  },
  {
    id: "M19-applied-joint-ignored",
    ...keeper,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/witness/group-view.ts`,
        find: "isJoint(confState) ? inJoint(confState) : []",
        replace: "[]",
      },
    ],
    why: "The witness skips what only the old voters of a joint configuration have.",
  },
  {
    id: "M20-commands-pass-in-joint",
    ...keeper,
    property: "LIVE",
    patches: [
      {
        file: `${runtime}/witness/voter-changes.ts`,
        find: "return this.#mayBeJoint || this.#pause.isOn;",
        replace: "return this.#pause.isOn;",
      },
    ],
    why: "The witness falls behind in a joint configuration, where it may be unable to skip.",
  },
  {
    id: "M20-pause-reorders-commands",
    ...changes,
    property: "LIN",
    patches: [
      {
        file: `${runtime}/calls/proposals.ts`,
        find: "else if (this.#components.members.isBootstrapping)",
        replace:
          'else if (this.#components.members.isBootstrapping || this.#components.witnesses.keeper?.checkCommand(0) === "wait")',
      },
    ],
    why: "Forwarded commands wait outside the ordered queue, and later ones pass them when the pause ends.",
  },
];
