import type { Mutant } from "./mutant.ts";

const newState = "packages/core/src/new-state.ts";
const tracker = "packages/core/src/ready-tracker.ts";
const log = "packages/core/src/log.ts";
const wal = "packages/wal/src/log/wal.ts";
const recovery = "packages/wal/src/log/recovery.ts";
const reader = "packages/wal/src/segments/reader.ts";
const diskQueue = "packages/runtime/src/disk/queue.ts";
const loop = "packages/runtime/src/loop/loop.ts";
const diskErrors = "packages/wal/test/disk-errors.test.ts";
const simulated = { level: "core", explored: false } as const;
const whole = { level: "whole", explored: false } as const;
/** The place where a batch becomes durable. */
const written =
  "      try {\n" +
  "        await file.writeSynced(segment.end, [bytes], segment.header.fill);\n" +
  "      } catch (error) {\n" +
  "        await this.#writeAgain(error, { segment, file }, bytes, options.untilRoom);\n" +
  "      }\n";

/** Bugs in what a node writes, applies and starts from. */
export const restartMutants: readonly Mutant[] = [
  {
    id: "D1-applied-when-handed-out",
    property: "DUR",
    ...simulated,
    patches: [
      {
        file: tracker,
        find: "state.applyingIndex = lastIndex;",
        replace: "state.applyingIndex = lastIndex;\n    state.appliedIndex = lastIndex;",
      },
    ],
    why: "Entries count as applied when they are handed out, before the state machine has them.",
  },
  {
    id: "D2-applied-is-stored-commit",
    property: "DUR",
    ...simulated,
    patches: [
      {
        file: newState,
        find: "= appliedIndexOf(options) ?? snapshotIndex;",
        replace:
          "= Math.max(options.appliedIndex ?? snapshotIndex, storage.hardState.commitIndex);",
      },
    ],
    why: "A node that starts again takes what was committed for applied: its state machine misses entries.",
  },
  {
    id: "D3-commit-behind-applied",
    property: "CRASH",
    ...simulated,
    patches: [
      {
        file: newState,
        find: "commitIndex: Math.max(hardState.commitIndex, appliedIndex),",
        replace: "commitIndex: hardState.commitIndex,",
      },
    ],
    why: "A state machine that outlived the stored commit index is ahead of what counts as committed.",
  },
  {
    id: "D4-commit-before-entries",
    property: "CRASH",
    ...simulated,
    patches: [
      {
        file: tracker,
        find: "const entries = state.log.unhanded();",
        replace: "const entries = hardState === undefined ? state.log.unhanded() : [];",
      },
      {
        file: tracker,
        find: "const afterPersist = outbox.messagesAfterPersist;",
        replace: "const afterPersist = hardState ? [] : outbox.messagesAfterPersist;",
      },
    ],
    why: "The hard state is written first, and the entries that its commit index names in a second write.",
  },
  {
    id: "D12-durable-index-not-rolled-back",
    otherRows: ["R13"],
    property: "DUR",
    ...simulated,
    patches: [
      {
        file: log,
        find: "this.#persistedIndex = Math.min(this.#persistedIndex, end);",
        replace: "",
      },
    ],
    why: "What replaces durable entries counts as durable at once.",
  },
  {
    id: "D12-handed-index-not-rolled-back",
    otherRows: ["D9"],
    property: "LM",
    ...simulated,
    patches: [
      {
        file: log,
        find: "this.#handedIndex = Math.min(this.#handedIndex, end);",
        replace: "this.#handedIndex = Math.min(this.#handedIndex, this.lastIndex + 1);",
      },
    ],
    why: "The first entry that replaces others is never written.",
  },
];

/** Bugs in the durable log, and in how the runtime writes it. */
export const logMutants: readonly Mutant[] = [
  {
    id: "D5-torn-tail-is-fatal",
    property: "CRASH",
    level: "unit",
    tests: ["packages/wal/test/crash.test.ts"],
    patches: [
      {
        file: reader,
        find: 'if (torn) return { kind: "torn", offset, resume, header };',
        replace: "",
      },
    ],
    why: "A batch that a crash cut short keeps the node from starting again.",
  },
  {
    id: "D5-torn-tail-is-accepted",
    property: "DUR",
    level: "unit",
    tests: ["packages/wal/test/crash.test.ts", "packages/wal/test/damage.test.ts"],
    patches: [
      {
        file: reader,
        find:
          "payload.length < header.payloadBytes || " +
          "crc32c(payload, this.#seed) !== header.payloadCrc",
        replace: "payload.length < header.payloadBytes",
      },
    ],
    why: "A batch whose payload was written in part is taken for whole.",
  },
  {
    id: "D6-rot-taken-for-torn",
    property: "LC",
    level: "unit",
    tests: ["packages/wal/test/damage.test.ts"],
    patches: [
      {
        file: recovery,
        find: 'if (read.kind === "end") return;',
        replace: "if (read.offset >= 0) return;",
      },
    ],
    why: "A damaged batch in the middle of the log cuts off what follows it, acknowledged or not.",
  },
  {
    id: "D7-failed-sync-ignored",
    property: "DUR",
    ...whole,
    patches: [
      {
        file: wal,
        find: written,
        replace: "    await file.writeSynced(segment.end, [bytes]).catch(() => undefined);\n",
      },
    ],
    why: "A sync that fails counts as done.",
  },
  {
    id: "D7-failed-sync-retried",
    property: "DUR",
    ...whole,
    patches: [
      {
        file: wal,
        find: written,
        replace:
          "    await file.writeSynced(segment.end, [bytes])\n" +
          "      .catch(async () => await this.#orFail(file.sync()));\n",
      },
    ],
    why: "A sync that fails is tried again, and the second one succeeds without what the first one lost.",
  },
  {
    id: "D7-failed-directory-sync-passes",
    property: "DUR",
    level: "unit",
    tests: [diskErrors],
    patches: [
      {
        file: "packages/wal/src/files/failure.ts",
        find: ' && error.outcome === "not-applied") throw error;',
        replace: ") throw error;",
      },
    ],
    why: "A sync of the directory that has failed is tried again like one that has not begun.",
  },
  {
    id: "D7-failed-sync-of-segment-repeated",
    property: "DUR",
    level: "unit",
    tests: [diskErrors],
    patches: [
      {
        file: "packages/wal/src/segments/file.ts",
        find: "subarray(head.length)]);\n  await file.sync();",
        replace: "subarray(head.length)]);\n  await file.sync().catch(() => file.sync());",
      },
    ],
    why: "A new segment whose sync has failed is synced again, and not written anew.",
  },
  {
    id: "D7-unsynced-removal-forgotten",
    property: "CRASH",
    level: "unit",
    tests: [diskErrors],
    patches: [
      { file: wal, find: "if (this.#hasUnsyncedRemoval) await this.#syncRemoval();", replace: "" },
    ],
    why: "The next segment is removed although the last removal is not durable, so a crash leaves a hole.",
  },
  {
    id: "D7-never-synced",
    otherRows: ["R12"],
    property: "DUR",
    ...whole,
    patches: [
      {
        file: wal,
        find: written,
        replace: "    await this.#orFail(file.write(segment.end, [bytes]));\n",
      },
    ],
    why: "Batches are written and never synced.",
  },
  {
    id: "D8-overwriting-batch-not-synced",
    property: "DUR",
    ...whole,
    patches: [
      {
        file: wal,
        find: written,
        replace:
          "    const overwrites = batch.entries.length > 0 && batch.prev.index < this.lastIndex;\n" +
          "    await this.#orFail(file.write(segment.end, [bytes]));\n" +
          "    if (!overwrites) await this.#orFail(file.sync());\n",
      },
    ],
    why: "A batch that replaces entries is not synced: a crash brings back what it replaced.",
  },
  {
    id: "D9-replaced-tail-returns",
    property: "LM",
    level: "unit",
    tests: ["packages/wal/src/log/wal.test.ts", "packages/wal/test/random.test.ts"],
    patches: [
      {
        file: "packages/wal/src/log/replay.ts",
        find: "this.#entries.length = keptCount;",
        replace: "const tail = this.#entries.splice(keptCount).slice(entries.length);",
      },
      {
        file: "packages/wal/src/log/replay.ts",
        find: "this.#count(entry, 1);\n    }",
        replace: "this.#count(entry, 1);\n    }\n    this.#entries.push(...tail);",
      },
    ],
    why: "Behind a shorter log that replaced a longer one, the old tail is read again.",
  },
  {
    id: "D10-lost-disk-goes-unnoticed",
    property: "LC",
    level: "unit",
    tests: ["packages/core/src/validate-message.test.ts", "packages/core/test/refusals.test.ts"],
    patches: [
      {
        file: "packages/core/src/validate-message.ts",
        find: "validateHeld(state, message);",
        replace: "",
      },
    ],
    why: "A node that comes back with an empty disk takes part as if it had promised nothing.",
  },
  {
    id: "R11-written-counts-as-durable",
    otherRows: ["R12"],
    property: "DUR",
    ...whole,
    patches: [
      {
        file: diskQueue,
        find: "hold(batch, ready.messagesAfterPersist);",
        replace: "this.#components.loop.onPersisted(ready.number, ready.messagesAfterPersist);",
      },
      {
        file: diskQueue,
        find: "else this.#components.loop.onPersisted(batch.number, batch.messages);",
        replace: "",
      },
    ],
    why: "The runtime reports a Ready durable as soon as it is queued for the disk.",
  },
  {
    id: "R12-promises-sent-early",
    otherRows: ["E1"],
    property: "DUR",
    ...whole,
    patches: [
      {
        file: loop,
        find: "disk.queue.accept(ready);",
        replace:
          "network.frameSender.add(ready.messagesAfterPersist);\n" +
          "    disk.queue.accept(ready);",
      },
    ],
    why: "The runtime sends votes and acknowledgements before the disk has what they promise.",
  },
  {
    id: "R12-promises-pass-the-write",
    property: "DUR",
    ...whole,
    patches: [
      {
        file: diskQueue,
        find: "const batch = this.#queued ?? this.#writing;",
        replace: "const batch = this.#queued;",
      },
    ],
    why: "A Ready without entries is reported durable while an earlier one is still being written.",
  },
  {
    id: "E3-vote-not-in-the-batch",
    otherRows: ["E1"],
    property: "ES",
    ...whole,
    patches: [
      {
        file: "packages/wal/src/segments/batch.ts",
        find: "setUint64(view, 48, batch.hardState.vote);",
        replace: "setUint64(view, 48, batch.entries.length > 0 ? batch.hardState.vote : 0);",
      },
    ],
    why: "A batch without entries stores the term and not the vote.",
  },
];
