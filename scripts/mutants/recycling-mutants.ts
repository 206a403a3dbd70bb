import type { Mutant } from "./mutant.ts";

const wal = "packages/wal/src/log/wal.ts";
const recycled = { level: "unit", tests: ["packages/wal/test/recycling.test.ts"] } as const;

/** Bugs in how the files of segments are used again. */
export const recyclingMutants: readonly Mutant[] = [
  {
    id: "D5-stale-sector-counts",
    rows: ["D5", "D9"],
    property: "CRASH",
    ...recycled,
    patches: [
      {
        file: "packages/wal/src/segments/sectors.ts",
        find: "      isStale = isEarlierFill(header, last);\n",
        replace: "",
      },
    ],
    why: "What an earlier segment left in a file is read, and looks like damage.",
  },
  {
    id: "D6-damaged-stamp-is-stale",
    rows: ["D6"],
    property: "DUR",
    ...recycled,
    patches: [
      {
        file: "packages/wal/src/segments/segment.ts",
        find: "  return sameBytes(bytes, fillOf({ ...header, sequence }));\n",
        replace: "  return true;\n",
      },
    ],
    why: "Rot in a stamp makes its sector look unwritten, and an acknowledged batch is cut off as torn.",
  },
  {
    id: "D11-kept-file-changes-too-early",
    rows: ["D11"],
    property: "CRASH",
    ...recycled,
    patches: [
      {
        file: "packages/wal/src/segments/kept.ts",
        find: "      await this.#disk.syncDirectory();\n      this.#files.push(file);\n",
        replace: "      this.#files.push(file);\n",
      },
    ],
    why: "A file gets its new header while a crash can still bring back its old name.",
  },
  {
    id: "D11-new-header-not-synced",
    rows: ["D11"],
    property: "CRASH",
    ...recycled,
    patches: [
      {
        file: "packages/wal/src/segments/file.ts",
        find: "file.writeSynced(0, [encodeSegmentHeader(header)])",
        replace: "file.write(0, [encodeSegmentHeader(header)])",
      },
    ],
    why: "A kept file gets its new name while a crash can still bring back its old header.",
  },
  {
    id: "D5-found-file-is-kept",
    rows: ["D5"],
    property: "CRASH",
    ...recycled,
    patches: [{ file: wal, find: "return isReusable && ", replace: "return " }],
    why: "A file without stamps is used again, so that its old content looks like damage.",
  },
];
