import { noLease, type RawChange, WatchBudget } from "@quorate/store";
import { expect, test } from "vitest";
import type { WatchEvent } from "./event-reader.ts";
import { HttpWatch } from "./watch.ts";

/** Watches whose budget is as small as a budget can be: 16 KiB. */
function setUp() {
  const budget = new WatchBudget(() => 0);
  const deps = { budget, want: () => {}, onChange: () => {}, forget: () => {} };
  return { budget, open: () => new HttpWatch(deps, { key: "k", end: "l", from: 2 }) };
}

function progress(revision: number): WatchEvent {
  return { position: { revision, count: 0 }, change: undefined, isCurrent: false };
}

/** The events of a revision that puts `count` keys. */
function puts(revision: number, count: number): WatchEvent[] {
  return Array.from({ length: count }, (_, at) => {
    const revisions = { createRevision: revision, modRevision: revision, index: revision };
    const entry = { key: `k${at}`, value: "", version: 1, lease: noLease, ...revisions };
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
