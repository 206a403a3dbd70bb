import type { Mutant } from "./mutant.ts";

const reader = "packages/runtime/src/disk/log-reader.ts";
const whole = { level: "whole", explored: false } as const;
const ofLog = { level: "unit", tests: ["packages/wal/src/log/read.test.ts"] } as const;

/** Bugs in how entries leave memory, are read from the disk again, and make way on a full disk. */
export const evictionMutants: readonly Mutant[] = [
  {
    id: "D13-replaced-entry-read",
    property: "CRASH",
    ...ofLog,
    patches: [
      {
        file: "packages/wal/src/segments/file.ts",
        find: "last !== undefined && !isReset && prev.index === segment.endIndex;",
        replace: "last !== undefined;",
      },
    ],
    why: "A batch that replaces entries gets no signpost, so a read finds those that it replaced.",
  },
  {
    id: "D13-hollow-entries-applied",
    property: "SMS",
    ...whole,
    patches: [
      { file: reader, find: "return entries.some(isHollow);", replace: "return isHollow(first);" },
    ],
    why: "Hollow commands that follow a no-op are sent and applied as they are.",
  },
  {
    id: "D13-read-entries-overtaken",
    property: "SMS",
    ...whole,
    patches: [
      {
        file: reader,
        find: "(waiting.length === 0 && !this.#hasHollow(entries))",
        replace: "!this.#hasHollow(entries)",
      },
    ],
    why: "Entries in memory are applied before older ones that are still being read.",
  },
  {
    id: "D13-uncommitted-entry-evicted-at-start",
    property: "CRASH",
    ...ofLog,
    patches: [
      {
        file: "packages/wal/src/log/replay.ts",
        find: " || entry.index > this.#hardState.commitIndex) break;",
        replace: ") break;",
      },
    ],
    why: "An entry goes into the outline although a later batch may replace it.",
  },
  {
    id: "D11-segment-removed-while-read",
    property: "CRASH",
    ...ofLog,
    patches: [
      {
        file: "packages/wal/src/log/wal.ts",
        find: "await this.#turns.take(() => this.#removeFirst(first, keeps));",
        replace: "await this.#removeFirst(first, keeps);",
      },
    ],
    why: "A compaction takes a file away from under a read.",
  },
  {
    id: "D16-dies-where-overwriting-needs-room",
    property: "CRASH",
    level: "unit",
    tests: [
      "packages/runtime/test/disk/full-at-one-member.test.ts",
      "packages/runtime/test/disk/full-at-all-members.test.ts",
    ],
    patches: [
      {
        file: "packages/wal/src/log/wal.ts",
        find: "if (!isDiskFull(error) || untilRoom === undefined) {",
        replace: "if (isDiskFull(error) || untilRoom === undefined) {",
      },
    ],
    why: "On a copy-on-write file system, a full disk refuses writes to files that are already allocated.",
  },
];
