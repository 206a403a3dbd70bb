import {
  CompactedError,
  noLease,
  type RawChange,
  type WatchBatch,
  WatchBudget,
} from "@quorate/store";
import { expect, test } from "vitest";
import { apiErrorOf } from "../api/error.ts";
import type { WatchEvent } from "./event-reader.ts";
import { HttpWatch } from "./watch.ts";

/** Watches with one budget, which by default is as small as a budget can be: 16 KiB. */
function setUp(bytesMax = 0) {
  const budget = new WatchBudget(() => bytesMax);
  const deps = { budget, want: () => {}, onChange: () => {}, forget: () => {} };
  return { budget, open: () => new HttpWatch(deps, { key: "k", end: "l", from: 2 }) };
}

function progress(revision: number): WatchEvent {
  return { position: { revision, count: 0 }, change: undefined, isCurrent: false };
}

/** The events of a revision that puts `count` keys, each with the value that `valueAt` gives its place. */
function puts(revision: number, count: number, valueAt = (_at: number) => ""): WatchEvent[] {
  return Array.from({ length: count }, (_, at) => {
    const revisions = { createRevision: revision, modRevision: revision, index: revision };
    const entry = { key: `k${at}`, value: valueAt(at), version: 1, lease: noLease, ...revisions };
    const change: RawChange = { kind: "put", entry, previous: undefined };
    const position =
      at === count - 1 ? { revision, count: 0 } : { revision: revision - 1, count: at + 1 };
    return { position, change, isCurrent: false };
  });
}

/** Gives `watch` a stream that begins where the watch asks it to, and sends `events`. */
function stream(watch: HttpWatch, events: readonly WatchEvent[]) {
  const first = progress((watch.rest.request.from ?? 1) - 1);
  let isWanted = true;
  const subscription = watch.subscribe(() => (isWanted = false));
  for (const event of [first, ...events]) if (isWanted) watch.receive(subscription, event);
  return subscription;
}

test("a watch that is evicted while it waits for a stream skips nothing", async () => {
  const { budget, open } = setUp();
  const watch = open();
  watch.unsubscribe(stream(watch, puts(2, 2)));
  for (const queue of budget.unread) queue.evict();
  stream(watch, [...puts(2, 2), ...puts(3, 3), progress(3)]);
  const batch = await watch.next();
  expect(batch?.changes.map(({ entry }) => entry.modRevision)).toEqual([2, 2, 3, 3, 3]);
});

test("watches that end give back exactly what they have taken of the budget", async () => {
  const { budget, open } = setUp();
  const [read, unread, partial, refused] = [open(), open(), open(), open()];
  stream(read, [...puts(2, 1), ...puts(3, 400)]);
  await read.next();
  stream(unread, [...puts(2, 1), ...puts(3, 400)]);
  stream(partial, puts(3, 400).slice(0, 100));
  const refusal = refused.next();
  stream(refused, puts(4, 300));
  await expect(refusal).rejects.toThrow("compacted: the memory for watches has no room");
  for (const watch of [read, unread, partial]) watch.close();
  budget.count(16 * 1024);
  expect([budget.isExceeded, budget.unread.size]).toEqual([false, 0]);
  budget.count(1);
  expect(budget.isExceeded).toBe(true);
});

const valuesOf = (batch: WatchBatch | undefined) => batch?.changes.map(({ entry }) => entry.value);

// Revision, index and keys are those of the old store, whose revision has 100 empty values.
test.for<[string, number, (at: number) => string]>([
  ["other values", 100, () => "new"],
  ["another last value", 100, (at) => (at === 99 ? "new" : "")],
  ["fewer changes", 60, () => ""],
  ["more changes", 140, () => ""],
])("after a store was wiped, a revision with %s is not mixed up with the old one", async (row) => {
  const [, count, valueAt] = row;
  for (const isReadEarly of [true, false]) {
    const { budget, open } = setUp(1e6);
    const [old, one, other] = [open(), open(), open()];
    stream(old, puts(2, 100));
    const early = isReadEarly ? await old.next() : undefined;
    for (const watch of [one, other]) stream(watch, puts(2, count, valueAt));
    const wanted = Array.from({ length: count }, (_, at) => valueAt(at));
    const [first, second] = [await one.next(), await other.next()];
    expect([valuesOf(first), valuesOf(second)]).toEqual([wanted, wanted]);
    expect(first?.changes[0]).toBe(second?.changes[0]);
    expect(valuesOf(early ?? (await old.next()))).toEqual(Array(100).fill(""));
    for (const watch of [old, one, other]) watch.close();
    budget.count(1e6);
    expect(budget.isExceeded).toBe(false);
    budget.count(1);
    expect(budget.isExceeded).toBe(true);
  }
});

test("a watch that its server ends as compacted gives the server's reason", async () => {
  const watch = setUp().open();
  const error = new CompactedError(3, false, "memory is short");
  watch.unsubscribe(stream(watch, []), apiErrorOf(error, "read"));
  await expect(watch.next()).rejects.toMatchObject({ reason: error.reason, compactedRevision: 3 });
});
