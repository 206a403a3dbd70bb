import type { Mutant } from "./mutant.ts";

const wal = "packages/wal/src/log/wal.ts";
const recycled = { level: "unit", tests: ["packages/wal/test/recycling.test.ts"] } as const;
const sparse = { level: "unit", tests: ["packages/wal/test/sparse.test.ts"] } as const;

/** Bugs in how the files of segments are used again, or left sparse. */
export const recyclingMutants: readonly Mutant[] = [
  {
    id: "D5-stale-sector-counts",
    otherRows: ["D9"],
    property: "CRASH",
    ...recycled,
    patches: [
      {
        file: "packages/wal/src/segments/sectors.ts",
        find: "isStale = isEarlierFill(header, last);",
        replace: "isStale = false;",
      },
    ],
    why: "What an earlier segment left in a file is read, and looks like damage.",
  },
  {
    id: "D6-damaged-stamp-is-stale",
    property: "DUR",
    ...recycled,
    patches: [
      {
        file: "packages/wal/src/segments/segment.ts",
        find: "return sameBytes(bytes, fillOf(earlier, false)) || ",
        replace: "return true || ",
      },
    ],
    why: "Rot in a stamp makes its sector look unwritten, and an acknowledged batch is cut off as torn.",
  },
  {
    id: "D11-kept-file-changes-too-early",
    property: "CRASH",
    ...recycled,
    patches: [
      {
        file: "packages/wal/src/log/wal.ts",
        find: "keep(file, () => this.#syncRemoval())",
        replace: "keep(file, async () => {})",
      },
    ],
    why: "A file gets its new header while a crash can still bring back its old name.",
  },
  {
    id: "D11-new-header-not-synced",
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
    property: "CRASH",
    ...recycled,
    patches: [{ file: wal, find: "return isReusable && ", replace: "return " }],
    why: "A file without stamps is used again, so that its old content looks like damage.",
  },
  {
    id: "D6-zeros-are-unwritten-anywhere",
    property: "DUR",
    ...sparse,
    patches: [
      {
        file: "packages/wal/src/segments/sectors.ts",
        find: "header.isSparse && offset",
        replace: "offset",
      },
    ],
    why: "In a file that was filled, a sector of zeros makes an acknowledged batch look torn.",
  },
  {
    id: "D5-cut-zeroes-a-stamp",
    property: "DUR",
    ...sparse,
    patches: [
      {
        file: "packages/wal/src/segments/file.ts",
        find: "header.isSparse ? roundUp(size, sectorBytes) : size",
        replace: "size",
      },
    ],
    why: "Cutting off a torn batch makes the last sector of the batch before it look unwritten.",
  },
  {
    id: "D5-hole-is-used-again",
    property: "CRASH",
    ...sparse,
    patches: [
      {
        file: "packages/wal/src/segments/file.ts",
        find: "header.isSparse ? end - (end % pageBytes) : size",
        replace: "size",
      },
    ],
    why: "What a sparse segment never wrote looks like damage to the next one in its file.",
  },
];
