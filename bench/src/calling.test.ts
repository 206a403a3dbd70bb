import { expect, test } from "vitest";
import { callAtRate, callInLoops } from "./calling.ts";

type Load = (call: () => Promise<void>, options: { onFailure?: () => void }) => Promise<number[]>;

const loads: [string, Load][] = [
  ["in loops", (call, options) => callInLoops(call, { clients: 4, ms: 5, ...options })],
  [
    "at a rate",
    (call, options) => callAtRate(call, { perSecond: 1000, isOver: (ms) => ms > 5, ...options }),
  ],
];

test.each(loads)("calls %s that fail are reported, and have no time", async (_, load) => {
  let [callCount, failedCount] = [0, 0];
  const call = async (): Promise<void> => {
    if (callCount++ % 2 === 0) throw new Error("refused");
  };
  const times = await load(call, { onFailure: () => void failedCount++ });
  expect(failedCount).toBeGreaterThan(0);
  expect([failedCount, times.length]).toEqual([
    Math.ceil(callCount / 2),
    Math.floor(callCount / 2),
  ]);
});

test("a failure that nobody listens for ends the load", async () => {
  const load = callInLoops(() => Promise.reject(new Error("refused")), { clients: 1, ms: 5 });
  await expect(load).rejects.toThrow("refused");
});

test("a rate that is too high starts only a burst in each tick", async () => {
  let tickCount = 0;
  const pacing = { perSecond: 1e9, tickMs: 1, burstMax: 10, isOver: () => ++tickCount === 3 };
  // Only one call is due at the start.
  expect(await callAtRate(async () => {}, pacing)).toHaveLength(1 + 10 + 10);
});
