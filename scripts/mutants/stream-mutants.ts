import type { Mutant } from "./mutant.ts";

const receiver = "packages/runtime/src/snapshots/receiver.ts";
const incoming = "packages/runtime/src/snapshots/incoming.ts";
const sender = "packages/runtime/src/snapshots/sender.ts";
const snapshotter = "packages/runtime/src/snapshots/snapshotter.ts";
const whole = { level: "whole", explored: false } as const;

/** Bugs in how snapshots are taken, sent and received, chunk by chunk. */
export const streamMutants: readonly Mutant[] = [
  {
    id: "S1-older-offer-taken",
    property: "LIVE",
    level: "unit",
    tests: ["packages/runtime/test/snapshot-receiver.test.ts"],
    patches: [
      {
        file: receiver,
        find: "} else if (snapshot.index <= node.commitIndex) {",
        replace: "} else if (snapshot.index <= none) {",
      },
    ],
    why: "A snapshot of what is committed here already is received and taken for one to be restored.",
  },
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
    id: "S8-checksum-not-compared",
    property: "SMS",
    level: "unit",
    tests: ["packages/runtime/test/snapshot-receiver.test.ts"],
    patches: [
      {
        file: incoming,
        find: "if (writer.checksum !== chunk.checksum) {",
        replace: "if (writer.checksum < 0) {",
      },
    ],
    why: "A snapshot that was damaged on its way is taken for good.",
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
    id: "S5-second-snapshot-while-restoring",
    property: "CRASH",
    level: "unit",
    tests: ["packages/runtime/test/snapshot-transfer.test.ts"],
    patches: [
      {
        file: receiver,
        find: "} else if (this.#installing !== undefined) {",
        replace: "} else if (this.#installing !== undefined && this.#isStopped) {",
      },
    ],
    why: "A snapshot is received while the one before it is still being restored.",
  },
  {
    id: "S8-failure-not-reported",
    property: "LIVE",
    ...whole,
    patches: [{ file: sender, find: "this.#report(peer, term, false);", replace: "" }],
    why: "The core is not told of a snapshot that was given up, and waits for its end.",
  },
  {
    id: "S9-pinned-amid-applies",
    property: "SMS",
    level: "unit",
    tests: ["packages/runtime/test/snapshot-transfer.test.ts"],
    patches: [
      {
        file: sender,
        find:
          "this.#components.state.interrupt({\n" +
          "        run: () => this.#pin(peer, isWanted).then(resolve, reject),\n" +
          '        onStopped: () => reject(new RaftError("closed", "the replica was closed")),\n' +
          "      });",
        replace: "this.#pin(peer, isWanted).then(resolve, reject);",
      },
    ],
    why: "A state is pinned for a follower while a command is being applied to it.",
  },
  {
    id: "S9-captured-amid-applies",
    property: "SMS",
    level: "unit",
    tests: ["packages/runtime/test/snapshotter.test.ts"],
    patches: [
      {
        file: snapshotter,
        find: "#components.state.interrupt({",
        replace: "#onTurn(); void ({",
      },
    ],
    why: "A snapshot is taken while commands are being applied.",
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
