import { type EntryKind, type Message, newEntry } from "@quorate/core";
import { expect, test } from "vitest";
import { fakeComponents } from "../../test/fake-components.ts";
import { CommandBuffers } from "./command-buffers.ts";

/** Creates an owner whose log ends at index 5. */
function setUp() {
  const node = { firstIndex: 1, lastIndex: 5, appliedIndex: 0, evictedIndex: 0 };
  const holders = { isReading: false, unsent: new Set<ArrayBufferLike>() };
  const freed: number[] = [];
  const buffers = new CommandBuffers(fakeComponents({ node, disk: { reader: holders } }), {
    bufferBytesMin: 100,
    commandBytesMin: 10,
    isAlone: ({ byteOffset }) => byteOffset === 0,
    unsent: () => holders.unsent,
    free: ({ byteLength }) => void freed.push(byteLength),
  });
  /** Returns the lengths of the buffers that are freed after this progress. */
  const sweep = (progress: Partial<typeof node> = { appliedIndex: 6, evictedIndex: 6 }) => {
    Object.assign(node, progress);
    buffers.sweep();
    return freed.splice(0);
  };
  return { buffers, holders, sweep };
}

function appendOf(kind: EntryKind): Message {
  const entries = [newEntry({ term: 1, index: 5 }, kind)];
  const prev = { term: 1, index: 4 };
  return { kind: "append-entries", from: 1, to: 2, term: 1, prev, entries, commitIndex: 0 };
}

test.each([
  ["evicted", { appliedIndex: 6, evictedIndex: 5 }, { evictedIndex: 6 }],
  ["compacted", { appliedIndex: 6, firstIndex: 6 }, { firstIndex: 7 }],
  ["applied", { appliedIndex: 5, firstIndex: 9 }, { appliedIndex: 6 }],
])("a buffer is freed once, when a later entry is %s", (_, before, after) => {
  const { buffers, sweep } = setUp();
  buffers.adopt(new ArrayBuffer(100), 1);
  expect([sweep(before), sweep(after), sweep()]).toEqual([[], [100], []]);
});

test.each(["read", "socket", "result", "snapshot"])("a buffer is given up for a %s", (holder) => {
  const { buffers, holders, sweep } = setUp();
  const buffer = new ArrayBuffer(100);
  buffers.adopt(buffer, 1);
  holders.isReading = holder === "read";
  if (holder === "socket") holders.unsent.add(buffer);
  if (holder === "result") buffers.onResults([undefined, new Uint8Array(buffer, 8)]);
  if (holder === "snapshot") buffers.giveUp();
  expect(sweep()).toEqual([]);
  holders.isReading = false;
  holders.unsent.clear();
  buffers.adopt(new ArrayBuffer(101), 1);
  expect(sweep()).toEqual([101]);
});

test("short buffers, short commands, and buffers beyond the limit are not taken", () => {
  const { buffers, sweep } = setUp();
  const half = new ArrayBuffer(16 * 1024 * 1024);
  buffers.adopt(new ArrayBuffer(99), 1);
  buffers.adopt(new ArrayBuffer(100), 11);
  for (let round = 0; round < 2; round++) {
    for (let count = 0; count < 3; count++) buffers.adopt(half, 1);
    expect(sweep()).toEqual([half.byteLength, half.byteLength]);
  }
});

test("a frame is taken only if its buffer has nothing but commands", () => {
  const { buffers, sweep } = setUp();
  const append = appendOf("command");
  buffers.adoptFrame(new Uint8Array(101), [append]);
  buffers.adoptFrame(new Uint8Array(102).subarray(1), [append]);
  buffers.adoptFrame(new Uint8Array(103), [append, appendOf("conf-change")]);
  buffers.adoptFrame(new Uint8Array(104), [
    append,
    { kind: "timeout-now", from: 1, to: 2, term: 1 },
  ]);
  expect(sweep()).toEqual([101]);
});
