import { describe, expect, onTestFinished, test, vi } from "vitest";
import { defaultStore } from "../../src/default-store.ts";
import { openStore } from "../../src/open-store.ts";
import { schedule } from "../../src/schedule.ts";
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
