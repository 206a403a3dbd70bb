import { prefixRange, type RawWatch } from "@quorate/store";
import { expect, test, vi } from "vitest";
import { scripted } from "../../test/scripted-store.ts";
import { RangeFollower } from "./range-follower.ts";

const range = prefixRange("flags/");

/** The scan, the opening of the watch and each batch take 10 ms. Batches go on after `close`. */
function following() {
  const { raw, pass, after } = scripted();
  const events: string[] = [];
  let revision = 7;
  const watch = {
    revision,
    next: vi.fn<RawWatch["next"]>(() =>
      after(10, { changes: [], isCurrent: true, revision: ++revision }),
    ),
    close: () => void events.push("close"),
  };
  raw.scan.mockImplementation(async function* scan() {
    yield await after(10, { entries: [], more: false, count: undefined, revision });
  });
  raw.watch.mockImplementation(() => after(10, watch));
  const follower = new RangeFollower(raw);
  const loader = {
    onPage: () => void events.push("page"),
    onScanned: (at: number) => void events.push(`scanned ${at}`),
  };
  const ended = follower
    .load(range, {}, loader)
    .then(() => follower.follow((batch) => void events.push(`batch ${batch.revision}`)));
  return { raw, pass, watch, follower, events, ended };
}

test("the watch begins right after the scan's revision, and its failure is returned", async () => {
  const { raw, pass, watch, follower, events, ended } = following();
  await pass(20);
  expect(raw.watch).toHaveBeenCalledWith({ from: 8, ...range }, {});
  expect(follower.isWatching).toBe(true);
  const error = new Error("cut off");
  watch.next.mockRejectedValueOnce(error);
  await pass(10);
  expect(await ended).toEqual({ error });
  expect(events).toEqual(["page", "scanned 7", "batch 8", "close"]);
  expect(follower.isWatching).toBe(false);
});

test.each([
  { stopMs: 0, expected: [] },
  { stopMs: 10, expected: ["page", "scanned 7", "close"] },
  { stopMs: 30, expected: ["page", "scanned 7", "batch 8", "close"] },
])("nothing is delivered after a stop at $stopMs ms", async ({ stopMs, expected }) => {
  const { pass, follower, events, ended } = following();
  await pass(stopMs);
  follower.stop();
  await pass(50);
  expect(events).toEqual(expected);
  expect(await ended).toBeUndefined();
  expect(follower.isWatching).toBe(false);
});
