import type { Mutant } from "./mutant.ts";

const owner = "packages/runtime/src/state/command-buffers.ts";
const ofOwner = ["packages/runtime/src/state/command-buffers.test.ts"];
const ofReplicas = ["packages/runtime/test/freed-buffers.test.ts"];

/** Bugs that free a buffer before one of its holders is done with it. */
export const bufferMutants: readonly Mutant[] = [
  {
    id: "D18-freed-before-eviction",
    property: "SMS",
    level: "unit",
    tests: ofReplicas,
    patches: [
      {
        file: owner,
        find: "Math.max(node.evictedIndex, node.firstIndex - 1)",
        replace: "Infinity",
      },
    ],
    why: "The core sends applied commands whose buffers are freed.",
  },
  {
    id: "D18-freed-before-apply",
    property: "SMS",
    level: "unit",
    tests: ofOwner,
    patches: [
      { file: owner, find: "Math.min(node.appliedIndex, ", replace: "Math.min(Infinity, " },
    ],
    why: "Commands that have left the log are freed while the state machine still applies them.",
  },
  {
    id: "D18-freed-before-write",
    property: "DUR",
    level: "unit",
    tests: ofOwner,
    patches: [{ file: owner, find: "node.lastIndex + 1", replace: "node.lastIndex" }],
    why: "A buffer is freed while the disk may still write entries of it that were cut from the log.",
  },
  {
    id: "D18-freed-after-snapshot",
    property: "DUR",
    level: "unit",
    tests: ofOwner,
    patches: [{ file: owner, find: "this.#owned = [];", replace: "" }],
    why: "A snapshot that replaces the log counts as proof that all are done with its entries.",
  },
  {
    id: "D18-waiting-proposal-freed",
    property: "SMS",
    level: "unit",
    tests: ["packages/wire/test/run-buffers.test.ts"],
    patches: [
      {
        file: "packages/wire/src/runs.ts",
        find: "count > 0 && count === this.#appendedCount",
        replace: "count > 0",
      },
    ],
    why: "A command that waits for a leader is freed together with its neighbours.",
  },
  {
    id: "D18-freed-in-outbox",
    property: "SMS",
    level: "unit",
    tests: ofReplicas,
    patches: [
      {
        file: "packages/runtime/src/loop/loop.ts",
        find: "network.frameSender.flush();\n    disk.flush();",
        replace: "disk.buffers?.sweep();\n    network.frameSender.flush();\n    disk.flush();",
      },
    ],
    why: "Buffers are freed while messages wait of which the network knows nothing.",
  },
  {
    id: "D18-freed-during-read",
    property: "SMS",
    level: "unit",
    tests: ofOwner,
    patches: [
      { file: owner, find: "this.#components.disk.reader.isReading ? undefined : ", replace: "" },
    ],
    why: "An append waits for its older entries, and its newer ones are freed meanwhile.",
  },
  {
    id: "D18-freed-while-unsent",
    property: "CRASH",
    level: "unit",
    tests: ofReplicas,
    patches: [
      { file: owner, find: "unsent?.has(buffer) === false", replace: "unsent !== undefined" },
    ],
    why: "The network sends from a buffer that is freed.",
  },
  {
    id: "D18-result-freed",
    property: "LIN",
    level: "unit",
    tests: ofOwner,
    patches: [{ file: owner, find: " && !this.#inResults.has(buffer)", replace: "" }],
    why: "A caller gets a result that lies in a freed buffer.",
  },
  {
    id: "D18-kept-commands-freed",
    property: "SMS",
    level: "unit",
    tests: ofReplicas,
    patches: [
      {
        file: "packages/runtime/src/disk/components.ts",
        find: "|| stateMachine.keepsCommands !== false",
        replace: "|| (stateMachine.keepsCommands ??= false)",
      },
    ],
    why: "A state machine that has promised nothing loses the commands that it keeps.",
  },
];
