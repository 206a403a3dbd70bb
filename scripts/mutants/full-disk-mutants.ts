import type { Mutant } from "./mutant.ts";

const guard = "packages/runtime/src/disk/guard.ts";
const reserve = "packages/wal/src/files/reserve.ts";
const shown = {
  level: "unit",
  tests: ["packages/runtime/test/full-disk.test.ts", "packages/runtime/test/full-disks.test.ts"],
} as const;

/** Bugs in how disk space is reserved, released and freed when the disk is full. */
export const fullDiskMutants: readonly Mutant[] = [
  {
    ...shown,
    id: "D16-reserve-not-given-up",
    property: "LIVE",
    patches: [
      {
        file: guard,
        find: "await this.#rooms.reserve.giveUp().catch(",
        replace: "await Promise.resolve(false).catch(",
      },
      {
        file: reserve,
        find: "      if (!(await this.giveUp())) throw error;\n",
        replace: "      if (this.#isWhole) throw error;\n",
      },
    ],
    why: "What is set aside stays so: a disk that is full of log has no room for the snapshot that frees it.",
  },
  {
    ...shown,
    id: "D16-reserve-not-made-again",
    property: "LIVE",
    patches: [
      { file: guard, find: "    if (!(await reserve.restore())) return;\n", replace: "" },
      { file: guard, find: " || !this.#rooms.reserve.isWhole", replace: "" },
    ],
    why: "Proposals are taken again without the reserve: when the disk is full next, there is none.",
  },
  {
    ...shown,
    id: "D16-dies-where-overwriting-needs-room",
    property: "LIVE",
    patches: [
      {
        file: "packages/wal/src/log/wal.ts",
        find: "      if (!isDiskFull(error) || untilRoom === undefined) {\n",
        replace: "      if (isDiskFull(error) || untilRoom === undefined) {\n",
      },
    ],
    why: "On a copy-on-write file system, a full disk refuses writes to files that are already allocated.",
  },
  {
    ...shown,
    id: "D16-proposals-taken-while-full",
    property: "AVAIL",
    patches: [
      {
        file: "packages/runtime/src/admission/admission.ts",
        find: "if (this.#rooms.loop.isDiskFull())",
        replace: "if (false)",
      },
    ],
    why: "A node without room goes on taking what it cannot write, and its callers wait.",
  },
  {
    ...shown,
    id: "D16-no-snapshot-by-need",
    property: "LIVE",
    patches: [
      {
        file: "packages/runtime/src/snapshots/snapshotter.ts",
        find: "    await this.take().catch(ignoreError);\n",
        replace: "",
      },
    ],
    why: "Snapshots come by count alone: a disk that is full before stays full.",
  },
  {
    ...shown,
    id: "D16-promises-wait-for-a-whole-segment",
    property: "LIVE",
    patches: [
      { file: guard, find: "this.#write(append, true)", replace: "this.#write(append, false)" },
    ],
    why: "What was promised finds no room in the reserve unless that holds a whole segment.",
  },
  {
    ...shown,
    id: "D16-full-at-the-start-unnoticed",
    property: "AVAIL",
    patches: [
      {
        file: guard,
        find: "    this.#isFull = !rooms.reserve.isWhole;\n",
        replace: "    this.#isFull = false;\n",
      },
    ],
    why: "A node that starts on a full disk takes proposals, and has nothing in reserve.",
  },
  {
    ...shown,
    id: "D16-half-made-reserve-counts",
    property: "LIVE",
    tests: ["packages/wal/src/files/reserve.test.ts"],
    patches: [
      {
        file: reserve,
        find: "found === bytes || bytes === 0",
        replace: "found > 0 || bytes === 0",
      },
    ],
    why: "A reserve of another length counts as whole, and is too small when it is needed.",
  },
];
