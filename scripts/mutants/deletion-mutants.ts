import type { Mutant } from "./mutant.ts";

const finder = "packages/wal/src/log/missing.ts";
const reconcile = "packages/wal/src/log/reconcile.ts";
const ofFinder = { level: "unit", tests: ["packages/wal/src/log/missing.test.ts"] } as const;
const ofReplica = {
  level: "unit",
  tests: [
    "packages/runtime/test/disk/deleted-log.test.ts",
    "packages/runtime/test/disk/deleted-log-in-group.test.ts",
    "packages/runtime/test/disk/file-watch.test.ts",
    "packages/runtime/test/disk/mended-log.test.ts",
  ],
} as const;

/** Bugs in how a replica notices that files of its log were deleted, and in how it then ends. */
export const deletionMutants: readonly Mutant[] = [
  {
    id: "D19-uncounted-names-prove",
    property: "CRASH",
    ...ofFinder,
    patches: [{ file: finder, find: "this.#countsNames && links", replace: "links" }],
    why: "On a file system that reports no names for any file, every member stops.",
  },
  {
    id: "D19-other-directory-proves",
    property: "CRASH",
    ...ofFinder,
    patches: [{ file: finder, find: "?.inode === links.inode", replace: " !== undefined" }],
    why: "A member whose log is whole stops, because another directory has taken the place of its own.",
  },
  {
    id: "D19-own-removal-proves",
    property: "CRASH",
    ...ofFinder,
    patches: [
      { file: finder, find: "const after = this.#files();", replace: "const after = before;" },
    ],
    why: "A member stops because it has removed an old snapshot during the check.",
  },
  {
    id: "D19-covered-hole-refused",
    property: "CRASH",
    ...ofReplica,
    patches: [{ file: reconcile, find: " && !isCovered) throw", replace: ") throw" }],
    why: "A member that crashes between the snapshot and the compaction that mend its log never starts again.",
  },
  {
    id: "D19-uncovered-hole-accepted",
    property: "DUR",
    level: "unit",
    tests: ["packages/wal/test/hole.test.ts"],
    patches: [
      {
        file: "packages/wal/src/log/recovery.ts",
        find: "throw this.hole ?? missing(",
        replace: "if (this.hole === undefined) throw missing(",
      },
    ],
    why: "A member that has lost its last segment starts from the empty one after it, and forgets its vote.",
  },
];
