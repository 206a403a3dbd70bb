import { once } from "node:events";
import { setTimeout as realSleep } from "node:timers/promises";
import type { Tenure } from "@quorate/coordinate";
import { at } from "@quorate/core";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { defaultStore } from "../../src/default-store.ts";
import { openStore } from "../../src/open-store.ts";
import { schedule } from "../../src/schedule.ts";
import { testGroup } from "../../src/test-group/group.ts";
import { day, everywhere, hour, minute, open, second, start } from "./groups.ts";

describe("faults", () => {
  test.each([0, 1, 2])("the lock of crashed instance %i ends with its lease", async (holder) => {
    const { group } = await open();
    const [own, other] = [at(group.stores, holder), at(group.stores, (holder + 1) % 3)];
    const lock = await own.lock("x", { ttlMs: 10 * minute });
    await group.advance("5h");
    await group.crash(holder);
    expect(lock.signal.aborted).toBe(true);
    await group.advance("7m");
    expect(await other.tryLock("x")).toBeUndefined();
    await other.lock("x", { timeoutMs: hour });
    expect(group.now).toBeLessThanOrEqual(start + 5 * hour + 10 * minute + 3 * second);
  });

  test("another instance retries the run of one that crashed", async () => {
    const { group, told } = await open();
    let doneCount = 0;
    const work = (): Promise<unknown> => group.sleep("10m").then(() => doneCount++);
    const runs = everywhere(group, "0 3 * * *", work, { retries: 1 });
    await group.advance("3h5m");
    await group.crash(at(runs, 0).by);
    await group.advance("24h");
    expect(runs.map(({ slot }) => slot / hour)).toEqual([3, 3, 27]);
    expect(doneCount).toBe(1);
    expect(told.splice(0)).toEqual([expect.stringContaining("was lost during its run")]);
  });

  test("a fault does not wait for work, but an advance by nothing does", async () => {
    const { group, a } = await open();
    const gate = new EventTarget();
    const end = vi.fn<() => void>();
    a.schedule("0 3 * * *", "job", () => once(gate, "open").then(() => realSleep(2).then(end)));
    await group.advance(0);
    await a.runJob("job");
    await group.pause(1);
    await group.resume(1);
    gate.dispatchEvent(new Event("open"));
    await group.advance(0);
    expect(end).toHaveBeenCalledTimes(1);
  });

  test("stores, their views and their data outlast restarts", async () => {
    const { group, a, b } = await open();
    const text = a.as("text");
    await text.put("k", "v");
    await a.lock("x");
    for (const instance of [0, 1, 2]) await group.crash(instance);
    await expect(a.get("k")).rejects.toMatchObject({ code: "closed" });
    await group.advance("1d");
    await Promise.all([0, 1, 2].map((instance) => group.restart(instance)));
    expect((await text.get("k"))?.value).toBe("v");
    const lock = await b.lock("x");
    await group.restart(1);
    expect(lock.signal.aborted).toBe(true);
    expect(await b.tryLock("x")).toBeDefined();
  });

  test("without a majority, every kind of call rejects, and later succeeds", async () => {
    const { group, a } = await open({ onError() {} });
    const lease = await a.lease({ ttlMs: day });
    await group.crash(1);
    await group.pause(2);
    const calls = [
      () => a.put("k", 1),
      () => a.get("k"),
      () => a.update("k", () => 1),
      () => a.withLock("x", () => 1),
      () => a.members("all"),
      () => a.list().toArray(),
      () => a.list()[Symbol.asyncIterator]().next(),
      () => a.watch().next(),
      () => lease.revoke(),
    ];
    for (const call of calls) await expect(call()).rejects.toHaveProperty("outcome");
    await group.resume(2);
    await a.put("k", 2);
  });

  test.each(["pause", "cutOff"] as const)("after %s, a holder is replaced", async (fault) => {
    const { group, a, b } = await open();
    const lock = await a.lock("x");
    await group.advance("1h");
    await group[fault](0);
    await expect(a.put("k", 1, { timeoutMs: second })).rejects.toHaveProperty("outcome");
    expect(lock.signal.aborted).toBe(false);
    const next = await b.lock("x");
    expect([lock.signal.aborted, next.fence > lock.fence]).toEqual([true, true]);
    await b.put("n", 1);
    await group.advance("1h");
    await group[fault === "pause" ? "resume" : "reconnect"](0);
    expect((await a.get("n"))?.value).toBe(1);
    await group.advance("1h");
    expect(next.signal.aborted).toBe(false);
  });
});

describe("a day without a majority", () => {
  test("takes few steps, is told, and the jobs and leads go on afterwards", async () => {
    let stepCount = 0;
    const { group, told } = await open({ onTime: () => stepCount++ });
    const runs = everywhere(group, "0 3 * * *");
    const lead = vi.fn(({ signal }: Tenure) => once(signal, "abort"));
    for (const store of group.stores) void store.lead("boss", lead);
    await group.advance("1m");
    await group.cutOff(0);
    await group.cutOff(1);
    await group.advance("24h");
    expect(stepCount).toBeLessThan(2000);
    expect(runs).toEqual([]);
    expect(told.join()).toContain("majority");
    expect(told.length).toBeLessThan(10);
    await group.reconnect(0);
    await group.advance("24h");
    expect(runs.map(({ time }) => time / hour)).toEqual([27]);
    expect(lead).toHaveBeenCalledTimes(2);
    expect(told.splice(0).join()).toContain("were missed");
  });
});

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
