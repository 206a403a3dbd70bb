import { describe, expect, onTestFinished, test, vi } from "vitest";
import { defaultStore } from "../../src/default-store.ts";
import { openStore } from "../../src/open-store.ts";
import { schedule } from "../../src/schedule.ts";
import { testGroup } from "../../src/test-group/group.ts";
import { everywhere, hour, open, start } from "./groups.ts";

describe("the default store", () => {
  test("is an instance until the group is closed, also for the next group", async () => {
    for (let round = 0; round < 2; round++) {
      const { group, b } = await open();
      group.useAsDefault();
      const work = vi.fn(async () => (await defaultStore()).put("ran", round));
      schedule("0 3 * * *", "report", work);
      await group.advance("24h");
      expect((await b.get("ran"))?.value).toBe(round);
      await group.crash(0);
      await group.restart(0);
      schedule("0 4 * * *", "report", work);
      await group.advance("24h");
      expect(work).toHaveBeenCalledTimes(2);
      expect(() => group.useAsDefault(1)).toThrow(/default store already/);
      await group.close();
      await expect(defaultStore()).rejects.toMatchObject({ code: "invalid_options" });
    }
  });
});

test("fake timers hang neither a group nor a store in memory, and hear of neither", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const { group } = await open({ instances: 1, onTime: (now) => vi.setSystemTime(now) });
  const dates: number[] = [];
  everywhere(group, "0 3 * * *", () => dates.push(Date.now()));
  await group.advance("24h");
  expect(dates).toEqual([start + 3 * hour]);
  const store = await openStore({ inMemory: true });
  const watch = store.watch("k", { only: "delete" });
  await store.put("k", 1, { ttlMs: 5 });
  expect((await watch.next()).value).toMatchObject({ key: "k" });
  expect(vi.getTimerCount()).toBe(0);
  await store.close();
});

describe("wrong input", () => {
  test.each<unknown>([
    null,
    { instance: 3 },
    { instances: 0 },
    { instances: 10 },
    { now: "2030-01-01T09:00" },
    { now: "2030-13-01" },
    { now: new Date(NaN) },
    { now: null },
    { seed: 0.5 },
    { workWaitMs: -1 },
    { onTime: 1 },
    { onError: 1 },
  ])("options %j", async (options) => {
    const opening: unknown = Reflect.apply(testGroup, undefined, [options]);
    await expect(opening).rejects.toMatchObject({ code: "invalid_options" });
  });

  test("durations, instances, and calls after the end", async () => {
    const { group, a } = await open({ instances: 1 });
    const code = "invalid_argument";
    for (const duration of ["", "24", "1 day", "-1s", "1M", -1, NaN, Infinity]) {
      await expect(group.advance(duration)).rejects.toMatchObject({ code });
    }
    for (const instance of [-1, 1, 0.5]) {
      await expect(group.crash(instance)).rejects.toMatchObject({ code });
    }
    const job = a.schedule("* * * * *", "job", () => {});
    await group.advance("1m");
    await group[Symbol.asyncDispose]();
    for (const call of [() => group.advance(1), () => group.restart(0), () => a.put("k", 1)]) {
      await expect(call()).rejects.toMatchObject({ code: "closed" });
    }
    await Promise.all([job.stop(), a.close()]);
  });
});
