import type { Mutant } from "./mutant.ts";

const reads = "packages/runtime/src/calls/reads.ts";
const readIndexCache = "packages/runtime/src/calls/read-index-cache.ts";
const lease = "packages/runtime/src/calls/lease.ts";
const promises = "packages/runtime/src/network/vote-promises.ts";
const hostedGroup = "packages/host/src/copies/hosted-group.ts";
const readLease = "packages/runtime/src/options/read-lease.ts";
const leadership = "packages/runtime/src/leadership/leadership.ts";
const whole = { level: "whole", explored: false } as const;
const ofPromises = {
  property: "LIN",
  level: "unit",
  tests: ["packages/runtime/test/lease-promises.test.ts"],
} as const;

/** Bugs in lease reads, and in what a node concludes about the past from its clocks. */
export const leaseMutants: readonly Mutant[] = [
  {
    id: "L5-lease-without-end",
    property: "LIN",
    ...whole,
    patches: [
      {
        file: lease,
        find: "return ageMs < lengthMs ?",
        replace: "return ageMs < Infinity ?",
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
        find: "onConfirmed(leaseStart);",
        replace: "onConfirmed({ ...leaseStart, began: this.#cache.moment() });",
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
        find: "return passedMs / (1 - driftMax)",
        replace: "return passedMs / (1 - 0 * driftMax)",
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
    patches: [{ file: lease, find: "start.term !== term", replace: "start.term > term" }],
    why: "A new leader counts on what it learned in an older term, before it knows what is committed.",
  },
  {
    id: "L5-promise-ignored",
    ...ofPromises,
    patches: [
      {
        file: promises,
        find: "{ round: readRound, promiseMs }",
        replace: "{ round: readRound, promiseMs: this.ownMs }",
      },
    ],
    why: "A leader takes every voter to have its own election timeout, and leases.",
  },
  {
    id: "L5-no-promise-unsaid",
    ...ofPromises,
    patches: [{ file: promises, find: " || message.term <= this.#askedTerm", replace: "" }],
    why: "A voter without leases says nothing, so it is trusted like one of an earlier release.",
  },
  {
    id: "L5-promise-for-an-earlier-round",
    ...ofPromises,
    patches: [
      {
        file: promises,
        find: "confirmation.round > round",
        replace: "confirmation.round >= round",
      },
    ],
    why: "A promise that was given before a read began counts from the beginning of that read.",
  },
  {
    id: "L5-promise-of-an-earlier-term",
    ...ofPromises,
    patches: [{ file: promises, find: "this.#confirmations.clear();", replace: "" }],
    why: "The answers of an earlier term pass for answers to the rounds of this one.",
  },
  {
    id: "L5-lease-across-changes",
    ...ofPromises,
    patches: [
      {
        file: lease,
        find: "start.confIndex !== confIndex",
        replace: "start.confIndex > confIndex",
      },
    ],
    why: "A lease outlasts two changes of members, after which voters that promised nothing can elect a leader.",
  },
  {
    id: "L5-copy-lost-while-promised",
    property: "LIN",
    level: "unit",
    tests: ["packages/host/test/removal.test.ts"],
    patches: [
      { file: hostedGroup, find: "if (waitMs > 0) void", replace: "if (waitMs === Infinity) void" },
    ],
    why: "A group's name is freed while its old leader still has a lease from a copy that has stopped.",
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
        find: "if (this.#components.leadership.own.hasTransferred) return none;",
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
];
