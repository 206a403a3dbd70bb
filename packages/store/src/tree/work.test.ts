import { Scope } from "@quorate/runtime";
import { ManualClock } from "@quorate/runtime/testing";
import * as fc from "fast-check";
import { expect, test, vi } from "vitest";
import { sorted, TimeSlicer, type Work } from "./work.ts";

const byRank = (one: { rank: number }, other: { rank: number }): number => one.rank - other.rank;

test("sorted is stable, however many share a TimeSlicer and wherever they rest", async () => {
  const ranks = fc.array(fc.nat(50), { maxLength: 2000, size: "max" });
  const efforts = fc.integer({ min: 1, max: 500 });
  const holds = fc.property(fc.array(ranks, { maxLength: 4 }), efforts, async (all, effort) => {
    const slicer = new TimeSlicer(effort, { defer: (work) => void setImmediate(work) });
    const lists = all.map((some) => some.map((rank, place) => ({ rank, place })));
    const found = await Promise.all(
      lists.map(async (list) => slicer.run(sorted(list, byRank, slicer))),
    );
    expect(JSON.stringify(found)).toBe(JSON.stringify(lists.map((list) => list.toSorted(byRank))));
  });
  await fc.assert(holds, { numRuns: 20 });
});

test("work whose scope runs out of time is rejected then, and does not go on", async () => {
  const clock = new ManualClock();
  const slicer = new TimeSlicer(1, { defer: (work) => void clock.setTimer(10, work) });
  let sliceCount = 0;
  function* endless(): Work {
    for (; ; sliceCount++) if (slicer.spend(1)) yield;
  }
  const outcome = vi.fn<(error: unknown) => void>();
  Promise.resolve(slicer.runWithin(new Scope(clock, undefined, 35), endless())).catch(outcome);
  for (let passedMs = 0; passedMs < 100; passedMs++) {
    expect(outcome).toHaveBeenCalledTimes(passedMs < 35 ? 0 : 1);
    clock.advance(1);
    await new Promise(setImmediate);
  }
  expect(outcome).toHaveBeenCalledWith(expect.objectContaining({ code: "unavailable" }));
  expect(sliceCount).toBe(3);
});

test("work within a scope is rejected when its slicer stops, and leaves no timer", async () => {
  const cancel = vi.fn<() => void>();
  const clock = { now: () => 0, setTimer: () => ({ cancel }) };
  const slicer = new TimeSlicer(1, { defer: () => {} });
  function* endless(): Work {
    for (;;) yield;
  }
  const run = async (): Promise<void> =>
    slicer.runWithin(new Scope(clock, undefined, 100), endless());
  const end = new Error("closed");
  const earlier = run();
  slicer.stop(end);
  expect(cancel).toHaveBeenCalledOnce();
  await expect(earlier).rejects.toBe(end);
  await expect(run()).rejects.toBe(end);
  expect(cancel).toHaveBeenCalledTimes(2);
});
