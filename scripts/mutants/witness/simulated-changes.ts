import type { Mutant, SimulatedMutant } from "../mutant.ts";
import { runtime } from "./catchers.ts";

/** The seeds that aim at changes of the voters must find the mutant. */
const aimed: Pick<SimulatedMutant, "level" | "explored"> = { level: "voters", explored: false };

const wholeLog = "votersLacking(voters, this.#components.node.lastIndex,";
const remembers = "this.#pausingTerms.covers(node.snapshotPoint())";

/** Bugs in changes of the voters beside a witness. They show that the simulator finds what such a bug leads to. */
export const simulatedChangeMutants: readonly Mutant[] = [
  {
    id: "M19-write-before-change-lost",
    ...aimed,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/witness/voter-changes.ts`,
        find: wholeLog,
        replace: "votersLacking(voters, this.#components.node.commitIndex,",
      },
    ],
    why: "A change waits only for the commit index. The next leader lets the witness skip a write that a new voter lacks.",
  },
  {
    id: "M19-change-awaits-no-entry",
    ...aimed,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/witness/voter-changes.ts`,
        find: wholeLog,
        replace: "votersLacking(voters, 0,",
      },
    ],
    why: "A change is proposed as soon as its voters are close, and the next leader lets the witness skip what they lack.",
  },
  {
    id: "M19-skip-in-joint-strands-voter",
    ...aimed,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/witness/group-view.ts`,
        find: "isJoint(confState) ? inJoint(confState) : []",
        replace: "[]",
      },
    ],
    why: "In an applied joint configuration, the witness skips entries that only the old voters hold.",
  },
  {
    id: "M20-lost-site-awaited",
    ...aimed,
    property: "LIVE",
    patches: [{ file: `${runtime}/witness/group-view.ts`, find: remembers, replace: "false" }],
    why: "A new leader lets the witness skip only what all members hold, so the loss of a site stops the group.",
  },
];
