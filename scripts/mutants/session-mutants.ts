import type { Mutant } from "./mutant.ts";

const table = "packages/runtime/src/sessions/table.ts";
const memoryKeeper = "packages/runtime/src/sessions/memory-keeper.ts";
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
];
