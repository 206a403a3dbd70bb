import type { Mutant } from "./mutant.ts";

const kinds = "packages/wal/src/repair/damage-kinds.ts";
const gap = "packages/wal/src/repair/gap.ts";
const finder = "packages/wal/src/repair/damage-finder.ts";
const repairing = { level: "unit", tests: ["packages/wal/test/repair.test.ts"] } as const;

/** Bugs in how a damaged log is repaired. */
export const repairMutants: readonly Mutant[] = [
  {
    id: "D6-repaired-with-anything",
    property: "LM",
    ...repairing,
    patches: [
      {
        file: kinds,
        find: "!sameBytes(bytes.subarray(0, batchHeaderBytes), head)",
        replace: "recordBytesOf(entries) < 1",
      },
    ],
    why: "Whatever others hold takes the place of what was damaged, unless its length differs.",
  },
  {
    id: "D6-gap-behind-the-last",
    property: "LM",
    ...repairing,
    patches: [
      {
        file: gap,
        find: "const first = hardState.commitIndex + 1;",
        replace: "const first = Math.min(shape.last.index, next.prev.index - 1) + 1;",
      },
      {
        file: gap,
        find: "function missingIn({ expected, hardState, next }: Gap)",
        replace: "function missingIn({ expected, shape, next }: Gap)",
      },
    ],
    why: "What was replaced in the gap comes back: only what followed it is asked for.",
  },
  {
    id: "D6-gap-of-any-term",
    property: "LM",
    ...repairing,
    patches: [
      {
        file: gap,
        find: "last.index !== missing.last || last.term !== missing.lastTerm",
        replace: "last.index !== missing.last",
      },
    ],
    why: "A gap is filled from a log that does not hold the entry that came after it.",
  },
  {
    id: "D6-next-batch-was-torn",
    otherRows: ["E1"],
    property: "ES",
    level: "unit",
    tests: ["packages/wal/test/repair-limits.test.ts"],
    patches: [{ file: gap, find: "let isWhole = false;", replace: "let isWhole = true;" }],
    why: "A gap is closed before a torn batch, which goes, and with it the vote that only it still told.",
  },
  {
    id: "D6-rests-on-unsynced-batch",
    otherRows: ["R12"],
    property: "DUR",
    level: "unit",
    tests: ["packages/wal/test/repair-limits.test.ts"],
    patches: [
      {
        file: gap,
        find:
          "await rewriteSegment(disk, next.segment, [rest]);\n" +
          "  await rewriteSegment(disk, start",
        replace: "await rewriteSegment(disk, start",
      },
    ],
    why: "A gap is closed since a batch follows it that was written, but never synced: both are lost.",
  },
  {
    id: "D6-lost-trailer-restored",
    property: "DUR",
    level: "unit",
    tests: ["packages/wal/test/lost-write.test.ts"],
    patches: [{ file: kinds, find: " || sameBytes(found, segment.header.fill)", replace: "" }],
    why: "The trailer that a lost sector took is restored, and the batch that began there is cut as torn.",
  },
  {
    id: "D6-lost-sector-completed",
    property: "DUR",
    level: "unit",
    tests: ["packages/wal/test/lost-write.test.ts"],
    patches: [{ file: finder, find: 'if (read.kind === "torn") return [];', replace: "" }],
    why: "A batch gets back what a lost sector took, and the one that began there is cut as torn.",
  },
];
