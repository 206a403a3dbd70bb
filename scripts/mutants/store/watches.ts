import type { Mutant } from "../mutant.ts";
import { simulated } from "./catchers.ts";

const calls = "packages/store/src/member/calls.ts";
const tracker = "packages/coordinate/src/mirror/tracker.ts";
const home = "packages/store/src/member/context.ts";
const queue = "packages/store/src/watches/queue.ts";
const watcher = "packages/store/src/watches/watcher.ts";

/** Bugs in the store's watches. */
export const watchMutants: readonly Mutant[] = [
  {
    id: "K12-watch-begins-in-the-past",
    property: "LIN",
    ...simulated,
    patches: [
      { file: calls, find: "if (from === 0) await group.catchUp(scope.left);", replace: "" },
    ],
    why: "A watch from now begins wherever its node happens to be.",
  },
  {
    id: "K12-first-revision-skipped",
    property: "LIN",
    ...simulated,
    patches: [{ file: calls, find: ": from - 1,", replace: ": from," }],
    why: "A watch begins after the revision that it names.",
  },
  {
    id: "K13-revision-divided",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: queue,
        find: "count > 0 && next !== taken && ",
        replace: "count > 0 && ",
      },
    ],
    why: "A full batch ends in the middle of a revision.",
  },
  {
    id: "K13-last-revision-repeated",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: watcher,
        find: "positionOf(view, this.#told + 1)",
        replace: "positionOf(view, this.#told)",
      },
    ],
    why: "A watch that catches up repeats the last revision that it reported.",
  },
  {
    id: "K14-future-watch-gets-old-changes",
    property: "LIN",
    ...simulated,
    patches: [{ file: watcher, find: "change.after.modRevision <= this.#told || ", replace: "" }],
    why: "A watch of a future revision reports earlier changes.",
  },
  {
    id: "K14-watch-goes-back",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: watcher,
        find: "Math.max(this.#told, Math.min(this.#heardUntil, this.#deps.revision))",
        replace: "Math.min(this.#heardUntil, this.#deps.revision)",
      },
    ],
    why: "A watch that resumes at a node that is behind goes back to its revision.",
  },
  {
    id: "K15-compacted-changes-skipped",
    property: "LIN",
    ...simulated,
    patches: [{ file: watcher, find: "hasChangesAfter(view, this.#told)", replace: "true" }],
    why: "A watch silently skips what was compacted.",
  },
  {
    id: "K15-compacted-too-soon",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: watcher,
        find: "hasChangesAfter(view, this.#told)",
        replace: "hasChangesAfter(view, this.#told - 1)",
      },
    ],
    why: "A watch from exactly the compacted revision is ended.",
  },
  {
    id: "K15-delete-lost-at-the-edge",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: watcher,
        find: "const isWanted = key",
        replace:
          "const isWanted = (change.after.version > 0 || modRevision > view.compactedRevision) && key",
      },
    ],
    why: "A watch from the compacted revision misses its deletes.",
  },
  {
    id: "K15-mirror-keeps-deleted-keys",
    property: "LIN",
    ...simulated,
    patches: [{ file: tracker, find: "contents.clearing()", replace: "new Map()" }],
    why: "A mirror that reads its keys anew keeps those that were deleted meanwhile.",
  },
  {
    id: "K16-delete-without-previous",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: watcher,
        find: "this.#request.previous === true",
        replace: "this.#request.previous === true && change.after.version > 0",
      },
    ],
    why: "Only puts carry the previous value.",
  },
  {
    id: "K16-filter-forgotten",
    property: "LIN",
    ...simulated,
    patches: [{ file: watcher, find: " && this.#wants(change);", replace: ";" }],
    why: "A watch that catches up forgets its filter.",
  },
  {
    id: "K17-progress-ahead-of-the-queue",
    property: "LIN",
    ...simulated,
    patches: [{ file: watcher, find: " && this.#queue.first === Infinity;", replace: ";" }],
    why: "Progress names revisions whose changes still wait for the reader.",
  },
  {
    id: "K17-progress-ahead-of-the-history",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: watcher,
        find: "found, modRevision - 1, false",
        replace: "found, view.revision, false",
      },
    ],
    why: "A batch from the history names the newest revision, although more is to come.",
  },
  {
    id: "K18-slow-reader-loses-changes",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: watcher,
        find: "!this.#mayGrow()) this.stopListening();",
        replace: "!this.#mayGrow()) return;",
      },
    ],
    why: "What does not fit into the queue is dropped.",
  },
  {
    id: "K18-slow-reader-starves",
    property: "LIVE",
    ...simulated,
    patches: [
      { file: watcher, find: "this.#heardUntil < Infinity || this.#told", replace: "this.#told" },
    ],
    why: "A watch whose queue was full never listens again.",
  },
  {
    id: "K19-snapshot-skips-changes",
    property: "LIN",
    ...simulated,
    patches: [{ file: home, find: "watches.onRestoring();", replace: "" }],
    why: "A watch misses the changes that its node gets in a snapshot.",
  },
];
