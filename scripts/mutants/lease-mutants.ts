import type { Mutant } from "./mutant.ts";

const reads = "packages/runtime/src/calls/reads.ts";
const readIndexCache = "packages/runtime/src/calls/read-index-cache.ts";
const readLease = "packages/runtime/src/options/read-lease.ts";
const leadership = "packages/runtime/src/leadership/leadership.ts";
const whole = { level: "whole", explored: false } as const;

/** Bugs in lease reads, and in what a node concludes about the past from its clocks. */
export const leaseMutants: readonly Mutant[] = [
  {
    id: "L5-lease-without-end",
    property: "LIN",
    ...whole,
    patches: [
      {
        file: reads,
        find: "fact.term !== node.term || fact.ageMs >= this.#leaseMs) return none;",
        replace: "fact.term !== node.term) return none;",
      },
    ],
    why: "A leader that was confirmed once counts on its lease for as long as it takes itself for one.",
  },
  {
    id: "L5-lease-from-the-answer-on",
    property: "LIN",
    level: "unit",
    tests: ["packages/runtime/test/lease-reads.test.ts"],
    patches: [
      {
        file: reads,
        find: "if (index !== none) this.#cache.note({ began, term, index });",
        replace:
          "const arrived = { ...began, ...this.#cache.moment() };\n" +
          "      if (index !== none) this.#cache.note({ began: arrived, term, index });",
      },
    ],
    why: "A lease is counted from the answers to a round, which may be late, and not from its beginning.",
  },
  {
    id: "L5-whole-timeout-leased",
    property: "LIN",
    level: "unit",
    tests: ["packages/runtime/src/options/read-lease.test.ts"],
    patches: [
      {
        file: readLease,
        find: "((electionTimeoutTicks - tickCatchUpMax - 1) * tickMs)",
        replace: "((electionTimeoutTicks + 0 * tickCatchUpMax) * tickMs)",
      },
    ],
    why: "A lease lasts a whole election timeout, though followers make up for ticks that are late.",
  },
  {
    id: "L5-clocks-taken-for-true",
    property: "LIN",
    level: "unit",
    tests: [
      "packages/runtime/src/options/read-lease.test.ts",
      "packages/runtime/src/calls/read-index-cache.test.ts",
    ],
    patches: [
      {
        file: readLease,
        find: " * tickMs) / (1 + clockDriftMax);",
        replace: " * tickMs) / (1 + 0 * clockDriftMax);",
      },
      {
        file: readIndexCache,
        find: "ageMs: passedMs / (1 - driftMax)",
        replace: "ageMs: passedMs / (1 - 0 * driftMax)",
      },
    ],
    why: "Nothing is allowed for clocks that are slow, or fast.",
  },
  {
    id: "L5-suspension-goes-unnoticed",
    property: "LIN",
    level: "unit",
    tests: ["packages/runtime/test/lease-reads.test.ts"],
    patches: [
      {
        file: readIndexCache,
        find: "if (Math.abs(this.#clock.wall() - began.wall - passedMs) > partingMsMax) {",
        replace: "if (passedMs < 0) {",
      },
    ],
    why: "A clock that stood still with its machine is believed: what was long ago seems just now.",
  },
  {
    id: "L5-lease-of-an-earlier-term",
    otherRows: ["L1"],
    property: "LIN",
    level: "unit",
    tests: ["packages/runtime/test/lease-reads.test.ts"],
    patches: [
      {
        file: reads,
        find: "if (fact === undefined || fact.term !== node.term || ",
        replace: "if (fact === undefined || ",
      },
    ],
    why: "A new leader counts on what it learned in an older term, before it knows what is committed.",
  },
  {
    id: "L5-forgotten-while-promised",
    property: "LIN",
    level: "unit",
    tests: ["packages/core/src/election.test.ts"],
    patches: [
      {
        file: "packages/core/src/election.ts",
        find: "if (options.leaseReads) {",
        replace: "if (options.leaseReads === undefined) {",
      },
    ],
    why: "A node that is told to forget its leader votes for another, whose leases count on it.",
  },
  {
    id: "L6-lease-after-a-transfer",
    property: "LIN",
    ...whole,
    patches: [
      {
        file: reads,
        find: "if (this.#rooms.leadership.own.hasTransferred) return none;",
        replace: "",
      },
    ],
    why: "A leader that asked another to campaign goes on to count on its lease.",
  },
  {
    id: "L6-lease-once-given-up",
    property: "LIN",
    level: "unit",
    tests: ["packages/runtime/test/lease-reads.test.ts"],
    patches: [
      {
        file: leadership,
        find: "return this.#transferTerm === ",
        replace: "return this.#handover !== undefined && this.#transferTerm === ",
      },
    ],
    why: "A leader that gave up a transfer counts on leases again, though its request may still arrive.",
  },
  {
    id: "E26-lease-forgotten",
    otherRows: ["L5"],
    property: "CRASH",
    level: "unit",
    tests: ["packages/runtime/test/fast-failover.test.ts"],
    patches: [
      {
        file: "packages/runtime/src/leadership/fast-failover.ts",
        find: "if (this.#leaseMs === 0) node.forgetLeader();",
        replace: "node.forgetLeader();",
      },
    ],
    why: "A follower that has promised a lease is told to forget its leader, and stops at the refusal.",
  },
];
