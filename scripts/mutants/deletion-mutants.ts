import type { Mutant } from "./mutant.ts";

const finder = "packages/wal/src/log/missing.ts";
const reconcile = "packages/wal/src/log/reconcile.ts";
const rescue = "packages/runtime/src/disk/rescue.ts";
const loop = "packages/runtime/src/loop/loop.ts";
const ofFinder = { level: "unit", tests: ["packages/wal/src/log/missing.test.ts"] } as const;
const ofReplica = {
  level: "unit",
  tests: [
    "packages/runtime/test/deleted-log.test.ts",
    "packages/runtime/test/deleted-log-in-group.test.ts",
    "packages/runtime/test/file-watch.test.ts",
    "packages/runtime/test/mended-log.test.ts",
  ],
} as const;

/** Bugs in how a replica notices that files of its log were deleted, and in how it then ends. */
export const deletionMutants: readonly Mutant[] = [
  {
    id: "D19-files-never-checked",
    property: "DUR",
    ...ofReplica,
    patches: [
      {
        file: "packages/runtime/src/disk/queue.ts",
        find: "this.#components.fileWatch?.schedule();",
        replace: "",
      },
    ],
    why: "A member goes on acknowledging writes into files that have no name.",
  },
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
    id: "D19-withdrawn-node-acknowledges",
    property: "DUR",
    ...ofReplica,
    patches: [
      {
        file: "packages/runtime/src/network/frame-sender.ts",
        find: "if (this.#isStopped) return;",
        replace: "",
      },
    ],
    why: "An acknowledgement leaves after the proof, and counts for a log that is gone.",
  },
  {
    id: "D19-fails-before-saving",
    property: "DUR",
    ...ofReplica,
    patches: [
      { file: loop, find: "else fileWatch.onStorageFailed(fail);", replace: "else fail();" },
    ],
    why: "A busy member that needs a new segment fails at once, with the last copy of the data.",
  },
  {
    id: "D19-acknowledges-while-mending",
    property: "DUR",
    ...ofReplica,
    patches: [
      {
        file: "packages/runtime/src/disk/queue.ts",
        find: "if (mending === undefined) this",
        replace: "if (mending !== null) this",
      },
    ],
    why: "A member acknowledges writes into a log that it knows no start would open.",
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
  {
    id: "D19-lagging-majority-suffices",
    property: "DUR",
    ...ofReplica,
    patches: [{ file: rescue, find: "?? none) >= node.commitIndex", replace: "?? none) > none" }],
    why: "A member saves nothing, because a majority answers that lacks its last writes.",
  },
  {
    id: "D19-withdrawn-node-counts",
    property: "DUR",
    ...ofReplica,
    patches: [
      { file: rescue, find: "id !== node.id && has(id)", replace: "id === node.id || has(id)" },
    ],
    why: "A member counts itself among the majority that has the data, and saves nothing.",
  },
  {
    id: "D19-saved-before-applied",
    property: "DUR",
    ...ofReplica,
    patches: [{ file: rescue, find: "await this.#untilApplied();", replace: "" }],
    why: "The saved state lacks committed entries that were still waiting for the state machine.",
  },
];
