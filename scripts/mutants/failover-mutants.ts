import type { Mutant } from "./mutant.ts";

const failover = "packages/runtime/src/leadership/fast-failover.ts";

/** Bugs in replacing a leader that is reported as gone. */
export const failoverMutants: readonly Mutant[] = [
  {
    id: "E26-lease-forgotten",
    otherRows: ["L5"],
    property: "CRASH",
    level: "unit",
    tests: ["packages/runtime/test/fast-failover.test.ts"],
    patches: [
      {
        file: failover,
        find: "if (this.#leaseMs === 0) node.forgetLeader();",
        replace: "node.forgetLeader();",
      },
    ],
    why: "A follower that has promised a lease is told to forget its leader, and stops at the refusal.",
  },
  {
    id: "E26-leader-that-is-back-ignored",
    property: "AVAIL",
    level: "unit",
    tests: ["packages/runtime/test/fast-failover.test.ts"],
    patches: [
      {
        file: failover,
        find: "node.leader !== none && node.leader !== leaderless.leader;",
        replace: "node.leader === node.id;",
      },
    ],
    why: "A follower goes on asking for votes though it has heard from its leader again.",
  },
];
