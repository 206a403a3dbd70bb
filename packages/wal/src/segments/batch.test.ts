import { AssertionError, initialHardState, newEntry } from "@quorate/core";
import { encodeMessage } from "@quorate/wire";
import { expect, test } from "vitest";
import { batchBytesIn, encodeBatch, recordBytesIn } from "./batch.ts";
import { newSegmentHeader } from "./segment.ts";

test("recordBytesIn counts each entry and what comes before it", () => {
  const entry = newEntry({ term: 1, index: 1 }, "command", Uint8Array.of(1, 2, 3));
  expect(recordBytesIn({ version: 4 }, [])).toBe(0);
  expect(recordBytesIn({ version: 4 }, [entry, entry])).toBe(2 * (2 + 6 + 2 + 3));
  expect(recordBytesIn({ version: 3 }, [entry, entry])).toBe(2 * (4 + 6 + 2 + 3));
});

test("a payload is what a message has for the same entries", () => {
  const prev = { term: 1, index: 0 };
  const entries = [1, 300].map((length, place) => {
    return newEntry({ term: 1, index: place + 1 }, "command", new Uint8Array(length).fill(7));
  });
  const header = newSegmentHeader({ clusterId: "test", nodeId: 1 }, new Uint8Array(16), 1);
  const batch = { number: 1, prev, entries, hardState: initialHardState, isReset: false };
  const bytes = new Uint8Array(batchBytesIn(header, entries));
  encodeBatch(batch, { header, seed: 0 }, bytes);
  const payload = bytes.subarray(80, 80 + recordBytesIn(header, entries));
  const message = {
    kind: "append-entries",
    from: 1,
    to: 2,
    term: 1,
    prev,
    entries,
    commitIndex: 0,
  } as const;
  expect(Buffer.from(encodeMessage(message)).includes(Buffer.from(payload))).toBe(true);
});

test("batchBytesIn asserts that a batch is not too long for its file", () => {
  // The bytes are counted, not read: one array of zeros serves for all entries.
  const encoded = new Uint8Array(2 ** 24);
  const entries = Array.from({ length: 64 }, (_, i) => {
    return newEntry({ term: 1, index: i + 1 }, "command", new Uint8Array(0), encoded);
  });
  expect(batchBytesIn({ version: 4 }, entries.slice(1))).toBeGreaterThan(63 * encoded.length);
  expect(() => batchBytesIn({ version: 4 }, entries)).toThrow(AssertionError);
});
