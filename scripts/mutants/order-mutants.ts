import type { Mutant } from "./mutant.ts";

const proposals = "packages/runtime/src/calls/proposals.ts";
const waiting = "packages/runtime/src/calls/waiting.ts";
const order = "packages/runtime/src/sessions/order.ts";
const session = "packages/runtime/src/sessions/session.ts";
const claim = "packages/coordinate/src/locks/claim.ts";
const replicaTests = ["packages/runtime/test/order.test.ts"];
const storeTests = ["packages/coordinate/test/write-order.test.ts"];

/** Bugs that let a command take effect before an earlier one of the same replica or store. */
export const orderMutants: readonly Mutant[] = [
  {
    id: "L17-repeated-behind-later-commands",
    property: "LIN",
    level: "unit",
    tests: replicaTests,
    patches: [{ file: proposals, find: "proposal.onRepeat = options[onRepeat];", replace: "" }],
    why: "After a crash, a lost command is repeated behind those that the replica still holds.",
  },
  {
    id: "L17-waiting-command-passed",
    property: "LIN",
    level: "unit",
    tests: replicaTests,
    patches: [{ file: waiting, find: "this.#isBlocked ||= blocks;", replace: "" }],
    why: "A new command is sent while an earlier one waits for room in the network.",
  },
  {
    id: "L17-forwarded-key-passed",
    property: "LIN",
    level: "unit",
    tests: ["packages/runtime/test/recent-keys.test.ts"],
    patches: [
      {
        file: proposals,
        find: "if (objection instanceof RaftError) return",
        replace: 'if (objection === "wait") return this.#wait(proposal); if (objection) return',
      },
    ],
    why: "A forwarded command waits for the table of keys, and a later one of its member is appended.",
  },
  {
    id: "L17-returned-too-late",
    property: "LIN",
    level: "unit",
    tests: replicaTests,
    patches: [
      {
        file: waiting,
        find: "!mayFail || proposal.sequence > aheadSequence",
        replace: "!mayFail || aheadSequence >= 0",
      },
    ],
    why: "A command that a former leader sends back is applied after a later one that has succeeded.",
  },
  {
    id: "L17-indexes-not-compared",
    property: "LIN",
    level: "unit",
    tests: storeTests,
    patches: [{ file: order, find: "this.#lastInDoubt = lastPlace;", replace: "" }],
    why: "A write succeeds although it was repeated after a later one had been applied.",
  },
  {
    id: "L17-key-passes-queue",
    property: "LIN",
    level: "unit",
    tests: storeTests,
    patches: [
      {
        file: session,
        find: "this.#queue?.hasWaiters === true",
        replace: "this.#queue !== undefined && command.length < 0",
      },
    ],
    why: "A write with an idempotency key passes the writes that wait for room in the session.",
  },
  {
    id: "L17-release-passes-write",
    property: "LIN",
    level: "unit",
    tests: storeTests,
    patches: [{ file: claim, find: "if (earlier !== undefined) await earlier;", replace: "" }],
    why: "A write that is repeated after the release of its lock takes effect under the next holder.",
  },
];
