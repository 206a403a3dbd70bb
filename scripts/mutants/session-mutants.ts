import type { Mutant } from "./mutant.ts";

const table = "packages/runtime/src/sessions/table.ts";
const memoryKeeper = "packages/runtime/src/sessions/memory-keeper.ts";
const durableKeeper = "packages/runtime/src/sessions/durable-keeper.ts";
const durableTable = "packages/runtime/src/sessions/durable-table.ts";
const keeperTests = ["packages/runtime/src/sessions/durable-keeper.test.ts"];
const crashTests = ["packages/runtime/test/durable-sessions.test.ts"];
const whole = { level: "whole", explored: false } as const;

/** Bugs in what is remembered about commands that may be repeated. */
export const sessionMutants: readonly Mutant[] = [
  {
    id: "S10-sessions-not-saved",
    property: "LIN",
    ...whole,
    patches: [
      {
        file: memoryKeeper,
        find: "return chained(sessions, inner.save());",
        replace: "return sessions === undefined ? [] : inner.save();",
      },
    ],
    why: "Snapshots lack the sessions: whoever restores one applies a repeated command again.",
  },
  {
    id: "S10-log-time-not-restored",
    property: "LIN",
    ...whole,
    patches: [
      {
        file: table,
        find: "this.#logTime = logTime;",
        replace: "this.#logTime = Math.min(logTime, 0);",
      },
    ],
    why: "Log time begins anew after a restore: there, sessions live on that expired elsewhere.",
  },
  {
    id: "S10-view-changes-while-read",
    property: "LIN",
    ...whole,
    patches: [
      {
        file: table,
        find: "const isOwn = found.viewCount === this.#viewCount;",
        replace: "const isOwn = found.viewCount >= 0;",
      },
    ],
    why: "A snapshot gets results of commands that came after it: those are never applied there.",
  },
  {
    id: "S10-order-of-use-not-saved",
    property: "LIN",
    level: "unit",
    tests: ["packages/runtime/src/sessions/table.test.ts"],
    patches: [
      {
        file: table,
        find: "sessions: [...this.#sessions.values()] };",
        replace: "sessions: [...this.#sessions.values()].reverse() };",
      },
    ],
    why: "After a restore another session counts as the one that was not used for longest, and is forgotten.",
  },
  {
    id: "L12-repeated-command-applied",
    property: "LIN",
    ...whole,
    patches: [
      {
        file: table,
        find: 'if (kept === undefined) return { kind: "apply" };',
        replace: 'if (kept === undefined || kept.index > 0) return { kind: "apply" };',
      },
    ],
    why: "A command is applied as often as it is in the log.",
  },
  {
    id: "L12-floor-ignored",
    property: "LIN",
    ...whole,
    patches: [{ file: table, find: "if (sequence < session.floor) return expired;", replace: "" }],
    why: "A command whose result was let go of is applied again when it arrives late.",
  },
  {
    id: "L12-session-of-nobody",
    property: "LIN",
    ...whole,
    patches: [
      {
        file: table,
        find: 'return command.kind === "once" ? this.#add(name, command.ttlMs) : undefined;',
        replace: 'return this.#add(name, command.kind === "once" ? command.ttlMs : 1000);',
      },
    ],
    why: "A command of a session that was forgotten opens it again, and is applied again.",
  },
  {
    id: "L12-time-goes-back",
    property: "LIN",
    ...whole,
    patches: [
      {
        file: table,
        find: "if (stamp > this.#logTime) this.#logTime = stamp;",
        replace: "this.#logTime = stamp;",
      },
    ],
    why: "The clock of whoever proposed last decides what has expired, and not the greatest one so far.",
  },
  {
    id: "L12-expired-session-repeated",
    property: "LIN",
    level: "unit",
    tests: ["packages/runtime/test/session-expiry.test.ts"],
    patches: [
      {
        file: "packages/runtime/src/sessions/session.ts",
        find: "if (isRepeated) {",
        replace: "if (isRepeated && identity.id < 0) {",
      },
    ],
    why: "A command that may have been applied is proposed again in a new session, and applied again.",
  },
  {
    id: "L12-floor-above-pending",
    property: "LIN",
    level: "unit",
    tests: ["packages/runtime/src/sessions/sequence-window.test.ts"],
    patches: [
      {
        file: "packages/runtime/src/sessions/sequence-window.ts",
        find: "return this.#floor;",
        replace: "return this.isEmpty ? this.#next : this.#next - 1;",
      },
    ],
    why: "A session lets go of results that it still waits for.",
  },
  {
    id: "S10-records-not-read-after-restore",
    property: "LIN",
    level: "unit",
    tests: crashTests,
    patches: [{ file: durableKeeper, find: "      this.#isCurrent = false;", replace: "" }],
    why: "A database that was restored keeps its earlier sessions, and applies a repeated command again.",
  },
  {
    id: "S10-records-out-of-order",
    property: "LIN",
    level: "unit",
    tests: keeperTests,
    patches: [
      {
        file: "packages/runtime/src/sessions/records.ts",
        find: "a.index - b.index",
        replace: "b.index - a.index",
      },
    ],
    why: "After a restart, a database forgets other sessions than the other replicas do.",
  },
  {
    id: "L12-record-not-saved",
    property: "LIN",
    level: "unit",
    tests: crashTests,
    patches: [
      {
        file: durableTable,
        find: "this.#index);\n    this.#changed.add(name);",
        replace:
          "this.#index);\n    if (this.#table.get(name)?.results.size !== 2) this.#changed.add(name);",
      },
    ],
    why: "A transaction lacks a session that it has changed, so a crash loses the proof of a command.",
  },
  {
    id: "L12-record-not-deleted",
    property: "LIN",
    level: "unit",
    tests: keeperTests,
    patches: [
      { file: durableTable, find: "return;\n      this.#changed.add(name);", replace: "return;" },
    ],
    why: "The record of a forgotten session stays in the database.",
  },
  {
    id: "L12-sessions-outlive-rollback",
    property: "LIN",
    level: "unit",
    tests: keeperTests,
    patches: [
      {
        file: durableKeeper,
        find: "this.#isCurrent = false;\n    const admitted",
        replace: "const admitted",
      },
    ],
    why: "The sessions in memory keep a batch whose transaction has failed.",
  },
];
