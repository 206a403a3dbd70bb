import { SendWindow } from "@quorate/runtime";
import { ManualClock } from "@quorate/runtime/testing";
import { expect, test } from "vitest";
import type { Parcel } from "./bundle.ts";
import { FairQueue, Flow, sizeOf } from "./fair-queue.ts";

const kibi = 1024;
const block = new Uint8Array(1024 * kibi);

function parcelOf(group: number, bytes: number): Parcel {
  const chunks = [block.subarray(0, bytes)];
  return { route: { group, from: 1, to: 1 }, type: "raft", chunks, skippedBytes: 0, bytes };
}

/** A queue whose window is full. */
function fullQueue(): { queue: FairQueue; window: SendWindow } {
  const window = new SendWindow({ bytesMin: 128 * kibi, bytesMax: 128 * kibi, intervalMs: 25 });
  window.onSent(1, window.bytes, 0);
  return { queue: new FairQueue(window, new ManualClock()), window };
}

test("flows that flood share the link by bytes, whatever the size of their frames", () => {
  const { queue, window } = fullQueue();
  for (const [group, bytes] of [10 * kibi, 100 * kibi, 1024 * kibi].entries()) {
    const flow = new Flow();
    while (flow.bytes < 4096 * kibi) queue.push(flow, parcelOf(group, bytes));
  }
  const shares = [0, 0, 0];
  for (let number = 1; number <= 40; number++) {
    window.onEcho(number, 1000 * number * number);
    const parcels = queue.take();
    for (const { route, bytes } of parcels) {
      shares[route.group] = (shares[route.group] ?? 0) + bytes;
    }
    window.onSent(
      number + 1,
      parcels.reduce((sum, parcel) => sum + sizeOf(parcel), 0),
      0,
    );
  }
  expect(Math.min(...shares)).toBeGreaterThan(1024 * kibi);
  expect(Math.max(...shares) - Math.min(...shares)).toBeLessThan(200 * kibi);
});

test("what waits is limited, and a flow that sends little passes all the same", () => {
  const { queue } = fullQueue();
  const floods = Array.from({ length: 6 }, () => new Flow());
  for (const flow of floods) while (queue.push(flow, parcelOf(1, block.length)));
  expect(floods.map(({ bytes }) => Math.round(bytes / block.length))).toEqual([
    15, 15, 15, 15, 4, 0,
  ]);
  const light = new Flow();
  for (let count = 0; count < 10; count++) expect(queue.push(light, parcelOf(2, kibi))).toBe(true);
  expect(queue.take().map(({ route }) => route.group)).toEqual([2, 2, 2, 2, 2, 2, 2]);
});

test("results, which nobody sends again, may fill more than the queue of their flow", () => {
  const { queue } = fullQueue();
  const flow = new Flow();
  while (queue.push(flow, { ...parcelOf(1, block.length), type: "forward-result" }));
  expect(Math.round(flow.bytes / block.length)).toBe(64);
});

test("a frame that is withdrawn does not leave", () => {
  const { queue, window } = fullQueue();
  const flow = new Flow();
  const [kept, expired] = [parcelOf(1, 10 * kibi), parcelOf(2, 10 * kibi)];
  for (const parcel of [expired, kept]) queue.push(flow, parcel);
  flow.withdraw((parcel) => parcel === expired);
  window.onEcho(1, 10);
  expect(queue.take().map(({ route }) => route.group)).toEqual([1]);
  expect(flow.bytes).toBe(0);
});

test("a large frame overdraws a small window by at most 32 KiB", () => {
  const window = new SendWindow({ bytesMin: 132 * kibi, bytesMax: 132 * kibi, intervalMs: 25 });
  const queue = new FairQueue(window, new ManualClock());
  queue.push(new Flow(), parcelOf(1, block.length));
  expect(queue.take().reduce((sum, { bytes }) => sum + bytes, 0)).toBe(160 * kibi);
});
