import type { Mutant } from "./mutant.ts";

const receiver = "packages/runtime/src/snapshots/receiver.ts";
const incoming = "packages/runtime/src/snapshots/incoming.ts";
const sender = "packages/runtime/src/snapshots/sender.ts";
const snapshotter = "packages/runtime/src/snapshots/snapshotter.ts";
const whole = { level: "whole", explored: false } as const;

/** Bugs in how snapshots are taken, sent and received, chunk by chunk. */
export const streamMutants: readonly Mutant[] = [
  {
    id: "S8-pieces-not-in-place",
    property: "LIVE",
    ...whole,
    patches: [
      {
        file: incoming,
        find: "if (chunk.offset > this.#takenBytes) {",
        replace: "if (chunk.offset < 0) {",
      },
      { file: incoming, find: "if (known > chunk.data.length) return;", replace: "" },
      {
        file: incoming,
        find: "known === 0 ? chunk.data : chunk.data.subarray(known);",
        replace: "known === -1 ? new Uint8Array(0) : chunk.data;",
      },
    ],
    why: "Pieces are written in the order in which they come: with holes, and some of them twice.",
  },
  {
    id: "S8-other-snapshot-gone-on-with",
    property: "LIVE",
    ...whole,
    patches: [
      {
        file: receiver,
        find: "if (sameBytes(incoming.download.metadata.id, offer.snapshotId)) {",
        replace:
          "if (sameBytes(incoming.download.metadata.id.slice(16), offer.snapshotId.slice(16))) {",
      },
    ],
    why: "The beginning of one snapshot is gone on with by the rest of another.",
  },
  {
    id: "S8-failure-not-reported",
    property: "LIVE",
    ...whole,
    patches: [{ file: sender, find: "this.#report(peer, term, false);", replace: "" }],
    why: "The core is not told of a snapshot that was given up, and waits for its end.",
  },
  {
    id: "D11-state-not-durable-yet",
    property: "DUR",
    ...whole,
    patches: [
      {
        file: snapshotter,
        find: "if (external) {",
        replace: "if (external && this.#isStopped()) {",
      },
    ],
    why: "The log is forgotten for a state that the state machine has not made durable.",
  },
];
