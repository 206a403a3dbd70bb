import {
  type AppendEntries,
  at,
  type Entry,
  type Message,
  newEntry,
  Outline,
  RaftError,
  type RoleKind,
} from "@quorate/core";
import { expect, test } from "vitest";
import { fakeComponents } from "../../test/fake-components.ts";
import { promiseJobsDone } from "../../test/promise-jobs.ts";
import { fetchCountMax, LogReader, sliceCountMax } from "./log-reader.ts";

const stored = Array.from({ length: 20 }, (_, offset) =>
  newEntry({ term: 1, index: offset + 1 }, "command", Uint8Array.of(offset + 1)),
);

type Read = readonly Entry[] | undefined;

function appendsOf(messages: readonly Message[]): AppendEntries[] {
  return messages.map((one) => (one.kind === "append-entries" ? one : expect.unreachable()));
}

/** A reader over a log whose first ten entries are evicted, and whose reads end when the test says so. */
function newRig() {
  const outline = new Outline(1);
  for (const entry of stored.slice(0, 10)) outline.push(entry);
  const role = "leader" as RoleKind;
  const node = { role, term: 1, firstIndex: 1, evictedIndex: 10, evict: () => {} };
  const reads: { index: number; resolve: (read: Read | Promise<Read>) => void }[] = [];
  const told: string[] = [];
  const shown = (entries: readonly Entry[]): string => entries.map(({ data }) => data[0]).join();
  const reader = new LogReader(
    fakeComponents({
      options: { logTailBytes: 0 },
      node,
      log: { read: (index) => new Promise<Read>((resolve) => reads.push({ index, resolve })) },
      network: {
        frameSender: {
          add: (messages) =>
            told.push(...appendsOf(messages).map(({ entries }) => `send ${shown(entries)}`)),
        },
      },
      state: { queue: { push: (entries) => told.push(`apply ${shown(entries)}`) } },
      snapshots: { compactor: { followDisk: () => told.push("gone") } },
      loop: { onStorageFailed: (error) => told.push(String(error)) },
    }),
  );
  const entries = (from: number, to: number): Entry[] =>
    stored.slice(from - 1, to).map((entry) => (entry.index > 10 ? entry : outline.at(entry.index)));
  const append = (from: number, to: number, peer = 2): AppendEntries => {
    const head = { kind: "append-entries", from: 1, to: peer, term: node.term } as const;
    const prev = { term: 1, index: from - 1 };
    return { ...head, prev, entries: entries(from, to), commitIndex: 10 };
  };
  /** Ends the oldest read, with what `give` makes of all entries from its index on. */
  const finish = async (give = (all: Entry[]): Read | Promise<Read> => all): Promise<void> => {
    const { index, resolve } = at(reads.splice(0, 1), 0);
    resolve(give(stored.slice(index - 1)));
    for (let turn = 0; turn < 50; turn++) await Promise.resolve();
  };
  return { node, reader, reads, told, entries, append, finish };
}

test("appends wait for the disk in order, and delay neither heartbeats nor other followers", async () => {
  const { reader, told, append, finish } = newRig();
  const beat = {
    kind: "heartbeat",
    from: 1,
    to: 2,
    term: 1,
    commitIndex: 0,
    readRound: 0,
  } as const;
  const other = append(11, 12, 3);
  const messages = [append(7, 8), append(9, 11), append(12, 12), beat, other];
  expect(reader.sendable(messages)).toEqual([beat, other]);
  await finish();
  expect(told).toEqual(["send 7,8", "send 9,10,11", "send 12"]);
  expect(reader.sendable([append(13, 13)])).toHaveLength(1);
});

test("probes and nudges do not pile up behind a slow read", async () => {
  const { reader, told, append, finish } = newRig();
  reader.sendable([append(3, 4), append(5, 6)]);
  for (let beat = 0; beat < 100; beat++) reader.sendable([append(3, 4), append(5, 4)]);
  for (let beat = 0; beat < 100; beat++) reader.sendable([append(4, 5)]);
  await finish();
  expect(told).toEqual(["send 3,4", "send 4,5"]);
});

test("an append of an earlier term is dropped, and one of the new term is sent", async () => {
  const { node, reader, told, append, finish } = newRig();
  reader.sendable([append(3, 4)]);
  node.term = 3;
  reader.sendable([append(5, 6)]);
  await finish();
  expect(told).toEqual(["send 5,6"]);
});

test("what was read ahead is dropped after a tick without use", async () => {
  const { reader, reads, append, finish } = newRig();
  reader.sendable([append(1, 2)]);
  await finish();
  reader.onTicks();
  reader.onTicks();
  reader.sendable([append(3, 4)]);
  expect(reads).toHaveLength(1);
});

test("an entry that was read before it was committed is read again", async () => {
  const { node, reader, told, entries, finish } = newRig();
  node.evictedIndex = 4;
  reader.holdsCommitted(entries(1, 4));
  const replaced = newEntry({ term: 1, index: 5 }, "command", Uint8Array.of(99));
  await finish((all) => [...all.slice(0, 4), replaced]);
  node.evictedIndex = 10;
  reader.holdsCommitted(entries(5, 5));
  await finish();
  expect(told).toEqual(["apply 1,2,3,4", "apply 5"]);
});

test("committed entries keep their order, unless a snapshot replaces them", async () => {
  const { reader, told, entries, finish } = newRig();
  expect([entries(9, 10), entries(11, 12)].map((some) => reader.holdsCommitted(some))).toEqual([
    true,
    true,
  ]);
  await finish();
  expect(reader.holdsCommitted(entries(13, 13))).toBe(false);
  reader.holdsCommitted(entries(1, 2));
  reader.onInstall();
  await finish();
  expect(told).toEqual(["apply 9,10", "apply 11,12"]);
});

test("many entries are sent and applied in pieces, each of which continues the one before", async () => {
  const count = 2 * sliceCountMax + 1;
  const data = Uint8Array.of(7);
  // Each slice has a term of its own.
  const log = Array.from({ length: count }, (_, offset) =>
    newEntry({ term: 1 + Math.floor(offset / sliceCountMax), index: offset + 1 }, "command", data),
  );
  const outline = new Outline(1);
  for (const entry of log) outline.push(entry);
  const sent: AppendEntries[] = [];
  const applied: (readonly Entry[])[] = [];
  const reader = new LogReader(
    fakeComponents({
      options: { logTailBytes: 0 },
      node: { role: "leader", term: 3, firstIndex: 1, evictedIndex: count, evict: () => {} },
      log: { read: async (index) => log.slice(index - 1) },
      network: { frameSender: { add: (messages) => sent.push(...appendsOf(messages)) } },
      state: { queue: { push: (entries) => applied.push(entries) } },
      snapshots: { compactor: { followDisk: () => expect.unreachable() } },
      loop: { onStorageFailed: () => expect.unreachable() },
    }),
  );
  const hollow = log.map(({ index }) => outline.at(index));
  const head = { kind: "append-entries", from: 1, to: 2, term: 3, commitIndex: count } as const;
  reader.sendable([{ ...head, prev: { term: 0, index: 0 }, entries: hollow }]);
  reader.holdsCommitted(hollow);
  await promiseJobsDone();
  expect(sent.map(({ prev }) => prev)).toEqual(
    [0, 1, 2].map((term) => ({ term, index: term * sliceCountMax })),
  );
  for (const slices of [sent.map(({ entries }) => entries), applied]) {
    expect(slices.map(({ length }) => length)).toEqual([sliceCountMax, sliceCountMax, 1]);
    expect(slices.flat().findIndex((entry, offset) => entry !== log[offset])).toBe(-1);
  }
});

test("another entry than the expected one is never passed on", async () => {
  const { reader, told, append, finish } = newRig();
  reader.sendable([append(1, 1)]);
  await finish(() => [newEntry({ term: 2, index: 1 }, "command", Uint8Array.of(1))]);
  expect(told).toEqual([expect.stringContaining("corrupt: the log on the disk has another entry")]);
});

test("only a few calls wait for entries", async () => {
  const { reader, entries, finish } = newRig();
  const fetch = (): void => reader.fetch(entries(1, 1), () => {});
  for (let count = 0; count < fetchCountMax; count++) fetch();
  expect(fetch).toThrow(/^busy: /);
  await finish(() => undefined);
  fetch();
});

test.each(["EMFILE", "EIO"])("%s loses appends, fails calls, and delays applies", async (code) => {
  const { reader, reads, told, entries, append, finish } = newRig();
  const cause = Object.assign(new Error(code), { code });
  const refuse = () => Promise.reject(new RaftError("storage_failed", "cannot open", { cause }));
  reader.sendable([append(1, 2), append(3, 4)]);
  reader.holdsCommitted(entries(1, 2));
  reader.fetch(entries(5, 6), (whole) => told.push(`fetch ${whole?.length}`));
  for (let count = 0; count < 3; count++) await finish(refuse);
  reader.holdsCommitted(entries(3, 3));
  expect([told.splice(0), reads]).toEqual([["fetch undefined"], []]);
  expect(reader.needsTicks).toBe(true);
  reader.onTicks();
  reader.sendable([append(1, 2)]);
  while (reads.length > 0) await finish();
  expect(told).toEqual(["apply 1,2", "apply 3", "send 1,2"]);
  expect(reader.needsTicks).toBe(false);
});
