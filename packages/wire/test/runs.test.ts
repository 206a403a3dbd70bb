import { at, type Entry, joinChunks, type Message, newEntry } from "@quorate/core";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { BatchFramer } from "../src/batch-framer.ts";
import { encodeBatch, readBatch } from "../src/batch.ts";
import { encodeEntry } from "../src/entry.ts";
import { encodeFrame } from "../src/frame.ts";
import { varintBytes, writeField } from "../src/protobuf.ts";
import { recordsAround, Runs, RunWriter } from "../src/runs.ts";

const hex = (chunks: readonly Uint8Array[] | undefined): string | undefined =>
  chunks && Buffer.concat(chunks).toString("hex");

/** The records of `entries`, encoded one by one. */
function recordsOf(entries: readonly Entry[]): Uint8Array[] {
  return entries.flatMap((entry) => {
    const bytes = encodeEntry(entry);
    const head = new Uint8Array(1 + varintBytes(bytes.length));
    writeField(head, 0, 0x3a, bytes.length);
    return [head, bytes];
  });
}

function appendOf(entries: readonly Entry[]): Message {
  const { term, index } = at(entries, 0);
  const prev = { term, index: index - 1 };
  return { kind: "append-entries", from: 1, to: 2, term, prev, entries, commitIndex: 0 };
}

/** Copies a command of `length` bytes for the entry at `index`, and appends it there. */
function append(writer: RunWriter, term: number, index: number, length: number): Entry {
  const command = Buffer.alloc(length, index % 251);
  const data = writer.copy(command, term, index);
  command.fill(0xff);
  writer.onAppended(data, term, index);
  return newEntry({ term, index }, "command", data);
}

function received(bytes: Uint8Array, runs: Runs): readonly Entry[] {
  return readBatch(bytes, runs).flatMap((one) =>
    one.kind === "append-entries" ? one.entries : [],
  );
}

const lengths = fc.array(
  fc.oneof(fc.nat({ max: 300 }), fc.constantFrom(8191, 8300, 17_000, 70_000)),
  { minLength: 1, maxLength: 12 },
);
const numbers = fc.constantFrom(2, 120, 16_380, 2 ** 28 - 3, 2 ** 40);

test("any part of what was proposed has the records that encoding gives, here and at a follower", async () => {
  await fc.assert(
    fc.property(lengths, numbers, numbers, fc.nat(), fc.nat(), (all, term, first, skip, take) => {
      const runs = new Runs();
      const writer = new RunWriter(runs);
      const entries = all.map((length, place) => append(writer, term, first + place, length));
      for (const { data, index } of entries) {
        expect(Buffer.alloc(data.length, index % 251).equals(data)).toBe(true);
      }
      const from = skip % all.length;
      const to = from + 1 + (take % (all.length - from));
      const wanted = hex(recordsOf(entries.slice(from, to)));
      expect(hex(runs.recordsOf(entries.slice(from, to)))).toBe(wanted);

      const message = appendOf(entries);
      const payload = encodeBatch([message]);
      expect(hex(new BatchFramer(runs).frame([message]))).toBe(hex(encodeFrame("raft", payload)));
      const there = new Runs();
      expect(hex(there.recordsOf(received(joinChunks(payload), there).slice(from, to)))).toBe(
        wanted,
      );
    }),
    { numRuns: 40 },
  );
});

test("a command that does not become the entry that it was copied for has no record", () => {
  const runs = new Runs();
  const writer = new RunWriter(runs);
  const before = append(writer, 1, 4, 3);
  const held = writer.copy(Uint8Array.of(9), 1, 5);
  const change = newEntry({ term: 1, index: 5 }, "conf-change", Uint8Array.of(8, 1));
  const after = append(writer, 1, 6, 3);
  writer.onAppended(held, 1, 7);
  const late = writer.copy(Uint8Array.of(9), 1, 8);
  writer.onAppended(late, 2, 8);
  expect(runs.recordsOf([before, change, after])).toBeUndefined();
  expect(runs.recordsOf([newEntry({ term: 1, index: 7 }, "command", held)])).toBeUndefined();
  expect(runs.recordsOf([newEntry({ term: 2, index: 8 }, "command", late)])).toBeUndefined();
  expect(hex(runs.recordsOf([after]))).toBe(hex(recordsOf([after])));
});

test("an entry that replaces another has its own record, and none once all are forgotten", () => {
  const runs = new Runs();
  const entry = (term: number, index: number): Entry =>
    newEntry({ term, index }, "command", Uint8Array.of(term));
  const old = received(joinChunks(encodeBatch([appendOf([entry(1, 2), entry(1, 3)])])), runs);
  const newer = received(joinChunks(encodeBatch([appendOf([entry(2, 3)])])), runs);
  const log = [at(old, 0), at(newer, 0)];
  expect(hex(runs.recordsOf(log))).toBe(hex(recordsOf([entry(1, 2), entry(2, 3)])));
  runs.forget();
  expect(runs.recordsOf(log)).toBeUndefined();
});

test.each([
  ["its fields in another order", "3a09 1001 0800 1802 220107"],
  ["a number that is longer than needed", "3a0a 0800 108100 1802 220107"],
  ["a length that is longer than needed", "3a8900 0800 1001 1802 220107"],
  ["a field that is unknown", "3a0b 0800 1001 1802 220107 2801"],
])("a record with %s is read, but not passed on as it is", (_, record) => {
  const message = Buffer.from(`0803 1002 1801 2001 2801 3001 ${record}`.replaceAll(" ", ""), "hex");
  const runs = new Runs();
  const entries = received(Uint8Array.of(0x0a, message.length, ...message), runs);
  expect(entries).toMatchObject([{ term: 1, index: 2, data: Uint8Array.of(7) }]);
  expect(runs.recordsOf(entries)).toBeUndefined();
});

test("short commands share buffers, which begin small and stay short", () => {
  const writer = new RunWriter(new Runs());
  const all = Array.from({ length: 2000 }, (_, place) => append(writer, 1, place + 1, 100));
  const sizes = [...new Set(all.map(({ data }) => data.buffer))].map(
    (one) => one.byteLength / 1024,
  );
  expect(sizes).toEqual([0.25, 0.5, 1, 2, 4, 8, 16, 32, 64, 64, 64]);
});

test("runs hold on to a limited amount of memory", () => {
  const runs = new Runs();
  const writer = new RunWriter(runs);
  const all = Array.from({ length: 40 }, (_, place) => append(writer, 1, place + 1, 2 ** 20));
  expect(all.filter((entry) => runs.recordsOf([entry]) !== undefined)).toHaveLength(32);
});

test("a command whose memory was given away cannot be copied", () => {
  const gone = new Uint8Array(10);
  structuredClone(gone, { transfer: [gone.buffer] });
  expect(() => new RunWriter(new Runs()).copy(gone, 1, 1)).toThrow(TypeError);
});

test("entries that were forgotten are framed from where they lie, without a copy", () => {
  const writer = new RunWriter(new Runs());
  const proposed = Array.from({ length: 40 }, (_, place) => append(writer, 2, 120 + place, 4096));
  const payload = joinChunks(encodeBatch([appendOf(proposed)]));
  for (const entries of [proposed, received(payload, new Runs())]) {
    const message = appendOf(entries.slice(3));
    const frame = new BatchFramer(new Runs()).frame([message]);
    expect(hex(frame)).toBe(hex(encodeFrame("raft", encodeBatch([message]))));
    expect(frame.map(({ buffer }) => buffer).includes(at(entries, 20).data.buffer)).toBe(true);
  }
});

test("the bytes before the data of an entry count only if they are the head of its record", () => {
  const entry = append(new RunWriter(new Runs()), 2, 7, 50);
  expect(hex(recordsAround([entry]))).toBe(hex(recordsOf([entry])));
  const others: Entry[] = [
    { ...entry, term: 3 },
    { ...entry, index: 8 },
    { ...entry, kind: "conf-change" },
    { ...entry, encoded: encodeEntry(entry) },
    { ...entry, data: entry.data.subarray(0, 49) },
    { ...entry, data: entry.data.slice() },
  ];
  for (const other of others) expect(recordsAround([entry, other])).toBeUndefined();
});
