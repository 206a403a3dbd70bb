import type { Mutant, TestedMutant } from "./mutant.ts";

type Catchers = Pick<TestedMutant, "property" | "level" | "tests">;
const slow: Catchers = {
  property: "AVAIL",
  level: "unit",
  tests: ["packages/runtime/test/slow-machines.test.ts"],
};
const restoring: Catchers = { ...slow, tests: ["packages/runtime/test/restoring-learner.test.ts"] };

/** Bugs in how a replica deals with a state machine that is slow, or hangs. */
export const stateMachineMutants: readonly Mutant[] = [
  {
    id: "E27-burst-in-one-call",
    ...slow,
    patches: [
      {
        file: "packages/runtime/src/state/apply-queue.ts",
        find: "this.#pace?.limit(entries.length) ?? ",
        replace: "",
      },
    ],
    why: "A burst blocks the leader for longer than its followers wait.",
  },
  {
    id: "E27-no-pause",
    ...slow,
    patches: [
      {
        file: "packages/runtime/src/state/apply-queue.ts",
        find: "if (this.#pace?.isPaused === true) return;",
        replace: "",
      },
    ],
    why: "Small calls follow one another, and no heartbeat leaves between them.",
  },
  {
    id: "E27-queries-without-pause",
    ...slow,
    patches: [
      {
        file: "packages/runtime/src/state/apply-queue.ts",
        find: "pace?.onQueried() === false",
        replace: "false",
      },
    ],
    why: "A burst of reads blocks the leader.",
  },
  {
    id: "E27-cost-of-a-call-ignored",
    ...slow,
    patches: [
      {
        file: "packages/runtime/src/state/batch-size.ts",
        find: "cost.observe(count, ms, count, isBase);",
        replace: "cost.observe(count, ms, count, true);",
      },
    ],
    why: "A database with a slow sync gets one command for each sync.",
  },
  {
    id: "E27-callers-not-held",
    ...slow,
    patches: [
      {
        file: "packages/runtime/src/admission/admission.ts",
        find: "!this.#hasRoomFor(candidate)",
        replace: "false",
      },
    ],
    why: "Commands time out in the log, and their outcomes are unknown.",
  },
  {
    id: "E27-stalled-leader-stays",
    ...slow,
    patches: [
      {
        file: "packages/runtime/src/leadership/rule.ts",
        find: "apply.isStalled && wasAhead",
        replace: "false",
      },
    ],
    why: "Every write fails, although a majority applies it.",
  },
  {
    id: "E27-slow-leader-stays",
    ...slow,
    patches: [
      {
        file: "packages/runtime/src/leadership/rule.ts",
        find: "apply.isOverloaded && fasterFactor * entryMs < apply.entryMs",
        replace: "false",
      },
    ],
    why: "The group is as slow as its slowest member.",
  },
  {
    id: "E27-stalled-node-takes-over",
    ...slow,
    patches: [
      {
        file: "packages/runtime/src/loop/inbox.ts",
        find: " && state.lag.isStalled",
        replace: " && false",
      },
    ],
    why: "A preferred member whose state machine hangs takes the leadership back.",
  },
  {
    id: "E27-handover-during-pin",
    ...restoring,
    patches: [
      {
        file: "packages/runtime/src/leadership/apply-monitor.ts",
        find: "this.#patienceTimeouts * this.#timeoutTicks",
        replace: "0",
      },
    ],
    why: "Each leader hands over while it pins its state, so no learner gets a snapshot.",
  },
  {
    id: "M18-promoted-before-restore",
    ...restoring,
    patches: [
      { file: "packages/runtime/src/members/operation.ts", find: " || !haveRestored", replace: "" },
    ],
    why: "A restore that fails costs the group its majority.",
  },
  {
    id: "M18-restore-times-out",
    ...restoring,
    patches: [
      {
        file: "packages/runtime/src/members/restore-wait.ts",
        find: "this.#extend(until - this.#extendedUntil);",
        replace: "",
      },
    ],
    why: "Adding a member fails because its restore is long.",
  },
  {
    id: "M18-forwarder-times-out",
    ...restoring,
    patches: [
      {
        file: "packages/runtime/src/loop/inbox.ts",
        find: "return peers.calls.onExtended(from, call);",
        replace: "return;",
      },
    ],
    why: "Adding a member through a follower fails because the restore is long.",
  },
  {
    id: "M18-asked-only-with-the-log",
    ...restoring,
    patches: [
      {
        file: "packages/runtime/src/members/operation.ts",
        find: "haveLog || takesLong",
        replace: "haveLog",
      },
    ],
    why: "A restore that holds up the log uses up the timeout.",
  },
  {
    id: "M18-older-learner-awaited",
    ...restoring,
    patches: [
      {
        file: "packages/runtime/src/members/restore-wait.ts",
        find: "if (report === undefined) return true;",
        replace: "if (report === undefined) return false;",
      },
    ],
    why: "A learner of 0.5.0 is never promoted.",
  },
];
