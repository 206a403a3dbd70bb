import * as fc from "fast-check";
import { expect, test } from "vitest";
import { type AppendEntries, type Message, newEntry } from "@quorate/core";
import { BatchFramer, encodeBatch, encodeFrame } from "@quorate/wire";
import { joined, messages } from "./arbitraries.ts";

function appendOf(sizes: readonly number[]): AppendEntries {
  const entries = sizes.map((size, place) =>
    newEntry({ term: 1, index: place + 1 }, "command", new Uint8Array(size).fill(place + 1)),
  );
  const prev = { term: 1, index: 0 };
  return { kind: "append-entries", from: 1, to: 2, term: 1, prev, entries, commitIndex: 0 };
}

function isFrameOf(frame: readonly Uint8Array[], batch: readonly Message[]): boolean {
  return Buffer.concat(encodeFrame("raft", encodeBatch(batch))).equals(joined(frame));
}

test("BatchFramer makes the bytes of encodeFrame and encodeBatch", async () => {
  const framer = new BatchFramer();
  await fc.assert(
    fc.property(fc.array(messages, { maxLength: 4 }), (batch) =>
      isFrameOf(framer.frame(batch), batch),
    ),
  );
});

test("an append reaches each of its receivers, and no frame changes another", async () => {
  const sizes = fc.array(fc.oneof(fc.nat(300), fc.nat(40_000)), { maxLength: 6 });
  const receivers = fc.array(fc.oneof(fc.nat(300), fc.maxSafeNat()), { maxLength: 5 });
  await fc.assert(
    fc.property(sizes.map(appendOf), receivers, (append, ids) => {
      const framer = new BatchFramer();
      const batches = ids.map((to) => [{ ...append, to }]);
      const made = batches.map((batch) => ({ batch, frame: framer.frame(batch) }));
      return made.every(({ batch, frame }) => isFrameOf(frame, batch));
    }),
  );
});

test("small frames share buffers, and none is written over by a later one", () => {
  const framer = new BatchFramer();
  const made = Array.from({ length: 600 }, (_, size) => {
    const batch = [{ ...appendOf([size % 97]), to: 1 + (size % 3) }];
    return { batch, frame: framer.frame(batch) };
  });
  expect(made.every(({ batch, frame }) => isFrameOf(frame, batch))).toBe(true);
  const buffers = new Set(made.map(({ frame }) => frame[0]?.buffer));
  expect(buffers.size).toBeGreaterThan(1);
  expect(buffers.size).toBeLessThan(made.length / 50);
});

test("appends that differ in anything else do not get each other's bytes", () => {
  const append = appendOf([3, 4]);
  const changes: Partial<AppendEntries>[] = [
    { from: 9 },
    { term: 9 },
    { commitIndex: 9 },
    { prev: { term: 9, index: 0 } },
    { prev: { term: 1, index: 9 } },
    { entries: appendOf([3, 5]).entries },
    { entries: [...append.entries, ...append.entries] },
  ];
  for (const change of changes) {
    const framer = new BatchFramer();
    framer.frame([append]);
    const batch = [{ ...append, ...change, to: 3 }];
    expect(isFrameOf(framer.frame(batch), batch)).toBe(true);
  }
});

test("the frames of a large append share its bytes, until it is forgotten", () => {
  const append = appendOf([9000, 9000]);
  const framer = new BatchFramer();
  const [first] = framer.frame([append]);
  framer.frame([appendOf([1])]);
  expect(framer.frame([{ ...append, to: 3 }]).at(-1)?.buffer).toBe(first?.buffer);
  framer.forget();
  expect(framer.frame([{ ...append, to: 3 }]).at(-1)?.buffer).not.toBe(first?.buffer);
});

test("a very large command is not copied", () => {
  const append = appendOf([16_384]);
  expect(new BatchFramer().frame([append])[1]).toBe(append.entries[0]?.data);
});
