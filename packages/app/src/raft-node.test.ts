import {
  emptyStorage,
  foundingStorage,
  newEntry,
  RaftNode as CoreNode,
  type RaftOptions,
} from "@quorate/core";
import { expect, onTestFinished, test, vi } from "vitest";
import { RaftNode } from "./raft-node.ts";

test.each([1, 2, 3, 5])("a group of %i elects and commits with only the six methods", (size) => {
  const ids = Array.from({ length: size }, (_, offset) => offset + 1);
  const nodes = ids.map((id) => new RaftNode(id, ids));
  const appliers: number[] = [];
  for (let tick = 0; tick < 60; tick++) {
    for (const node of nodes) {
      node.tick();
      if (tick === 50 && node.role === "leader") node.propose(Uint8Array.of(1));
      const ready = node.ready();
      for (const message of ready.messages) nodes[message.to - 1]?.step(message);
      for (const { kind } of ready.committed) if (kind === "command") appliers.push(node.id);
      node.advance(ready);
    }
  }
  expect(appliers.toSorted((a, b) => a - b)).toEqual(ids);
});

const storage = {
  ...emptyStorage,
  hardState: { term: 1, vote: 0, commitIndex: 1 },
  entries: [newEntry({ term: 1, index: 1 }, "command", Uint8Array.of(1))],
};

test.each<[string, unknown]>([
  ['unknown option "ElectionTick": use electionTimeoutTicks', { ElectionTick: 10 }],
  ['unknown option "pre_vote": use preVote', { pre_vote: true }],
  ['unknown option "hardState": there are', storage],
  ["options must be an object: got 10", 10],
  ["the end of the log: got 2", { storage, applied: 2 }],
  ["storage.entries must be an array: got a function", { storage: { entries: () => [] } }],
  ["the two differ", { storage, applied: 1, appliedIndex: 0 }],
  ["JSON does not keep bytes: use encodeEntry", JSON.parse(JSON.stringify({ storage }))],
])("the constructor refuses options with: %s", (text, options) => {
  expect(() => new RaftNode(1, [], options as never)).toThrow(text);
});

test("applied is obeyed, and 0 means that it is not set", () => {
  expect(new RaftNode(1, [], { storage, applied: 1 }).ready().committed).toEqual([]);
  expect(new RaftNode(1, [], { storage: foundingStorage([1]), applied: 0 }).appliedIndex).toBe(1);
});

test("inherited options count", () => {
  expect(new RaftNode(1, [], Object.create({ storage }) as object).lastIndex).toBe(1);
});

test.each([true, false])("a copy keeps the class, and holdMessages: %s", (holdMessages) => {
  const node = new RaftNode(1, [2], { holdMessages, preVote: false });
  node.campaign();
  for (const copy of [node.copy(), RaftNode.fromImage(node.image())]) {
    expect(copy).toBeInstanceOf(RaftNode);
    expect(copy.ready().messagesAfterPersist).toHaveLength(holdMessages ? 0 : 1);
  }
});

/** Starts node 2, which then hears from its leader. */
function follower(options?: RaftOptions): RaftNode {
  const node = new RaftNode(2, [1, 3], options);
  node.step({ kind: "heartbeat", from: 1, to: 2, term: 1, commitIndex: 0, readRound: 0 });
  return node;
}

test.each([
  ["from its storage", { storage }],
  ["before it has stored anything", undefined],
])("a node that restarts %s ignores the answer to an earlier read", (_, options) => {
  const earlier = follower(options).readIndex();
  const node = follower(options);
  const readId = node.readIndex();
  const answer = { kind: "read-index-response", from: 1, to: 2, term: 1 } as const;
  node.step({ ...answer, readId: earlier, index: 1 });
  node.step({ ...answer, readId, index: 2 });
  expect(node.ready().reads).toEqual([{ readId, index: 2 }]);
});

test("the ids of reads also differ in an engine without crypto", () => {
  vi.stubGlobal("crypto", undefined);
  onTestFinished(() => void vi.unstubAllGlobals());
  expect(follower().readIndex()).not.toBe(follower().readIndex());
});

test("without a seed, nothing but the ids of reads is random", () => {
  const { nextReadId, ...rest } = new CoreNode(1, [2, 3], { holdMessages: true }).image();
  expect({ ...new RaftNode(1, [2, 3]).image(), nextReadId }).toEqual({ ...rest, nextReadId });
});

test.each([0, 7])("the seed %i also decides the ids of reads", (seed) => {
  const core = new CoreNode(1, [2, 3], { seed, holdMessages: true });
  expect(new RaftNode(1, [2, 3], { seed }).image()).toEqual(core.image());
});

test("a copy and an image go on with the same ids of reads", () => {
  const node = follower();
  const nodes = [node, node.copy(), RaftNode.fromImage(node.image())];
  expect(new Set(nodes.map((each) => each.readIndex())).size).toBe(1);
});
