import { once } from "node:events";
import { setTimeout as realSleep } from "node:timers/promises";
import type { Store, Tenure } from "@quorate/coordinate";
import { at } from "@quorate/core";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { defaultStore } from "../default-store.ts";
import { schedule } from "../schedule.ts";
import { type TestGroup, testGroup } from "./group.ts";
import type { TestGroupOptions } from "./options.ts";

const [second, minute, hour, day] = [1000, 60_000, 3_600_000, 86_400_000];
const start = Date.parse("2030-01-01T00:00:00Z");
const forever = (): Promise<never> => new Promise(() => {});

/** Unless a test takes them from `told`, warnings fail it. No machine is too slow for its work. */
async function open(options: TestGroupOptions = {}) {
  const told: string[] = [];
  const onError = (error: Error): unknown => told.push(error.message);
  const group = await testGroup({ onError, workWaitMs: 500_000, ...options });
  onTestFinished(async () => {
    await group.close();
    expect(told).toEqual([]);
  });
  const [a, b, c] = group.stores;
  return { group, told, a, b, c };
}

/** Schedules a job on all instances, and returns where, for which slot and when it ran. */
function everywhere(
  group: TestGroup,
  cron: string,
  work: () => unknown = () => {},
  options: Parameters<Store["schedule"]>[3] = {},
) {
  const runs: { by: number; slot: number; time: number }[] = [];
  for (const [by, store] of group.stores.entries()) {
    store.schedule(
      cron,
      "job",
      ({ slot }) => {
        runs.push({ by, slot: slot - start, time: group.now - start });
        return work();
      },
      options,
    );
  }
  return runs;
}

describe("time", () => {
  test.each([1, 2, 3, 5])("%i instances run a daily job once a day, on time", async (instances) => {
    const { group } = await open({ instances });
    const runs = everywhere(group, "0 3 * * *");
    await group.advance("24h");
    expect(runs).toMatchObject([{ slot: 3 * hour, time: 3 * hour }]);
    expect(group.now).toBe(start + day);
  });

  test("a month takes a few steps a day, and loses no lock, lead, presence or lease", async () => {
    let stepCount = 0;
    const { group, a, b, c } = await open({ onTime: () => stepCount++ });
    const runs = everywhere(group, "0 3 * * *");
    const lead = vi.fn(forever);
    for (const store of group.stores) void store.lead("boss", lead);
    const [lock, lease] = [await a.lock("x"), await b.lease({ ttlMs: hour })];
    await b.put("k", 1, { lease });
    await c.join("all");
    await group.advance("30d");
    expect(runs).toHaveLength(30);
    expect([lock.signal.aborted, lease.signal.aborted]).toEqual([false, false]);
    expect(await c.tryLock("x")).toBeUndefined();
    expect([await a.count("k"), (await a.members("all")).length]).toEqual([1, 1]);
    expect(lead).toHaveBeenCalledTimes(1);
    expect(stepCount).toBeLessThan(200);
  });

  test("a slot at the very end runs, and a zone changes its offset", async () => {
    const { group } = await open({ now: "2030-03-30T09:00:00+01:00" });
    const runs = everywhere(group, "0 9 * * *", undefined, { timezone: "Europe/Berlin" });
    await group.advance("22h 59m 59.999s");
    expect(runs).toEqual([]);
    await group.advance(1);
    expect(runs.map(({ slot }) => new Date(start + slot).toJSON())).toEqual([
      "2030-03-31T07:00:00.000Z",
    ]);
  });

  test("plain calls take no time, and a key expires when it would", async () => {
    const { group, a, b, c } = await open();
    const watch = c.watch("k");
    await watch.ready;
    await a.put("k", 1, { ttlMs: hour });
    expect((await watch.next()).value).toMatchObject({ kind: "put", value: 1 });
    await b.withLock("x", () => b.update("n", (n = 0) => n + 1));
    expect(await c.list("").toArray()).toHaveLength(2);
    expect(group.now).toBe(start);
    await group.advance(hour - 1);
    expect(await b.count("k")).toBe(1);
    await group.advance(1);
    expect((await watch.next()).value).toMatchObject({ kind: "delete" });
  });

  test("a seed gives the same run, and another seed another", async () => {
    const story = async (seed: number): Promise<string> => {
      const { group, b } = await open({ seed, onError() {} });
      const runs = everywhere(group, "*/5 * * * * *");
      await group.crash(0);
      const { id } = await b.lease();
      await group.advance("20s");
      return JSON.stringify([id, runs, group.now]);
    };
    expect(await story(7)).toBe(await story(7));
    expect(await story(7)).not.toBe(await story(8));
  });
});

describe("work", () => {
  test("real timers in it take none of the group's time", async () => {
    const { group } = await open();
    let doneCount = 0;
    const runs = everywhere(group, "* * * * *", () => realSleep(2).then(() => doneCount++));
    await group.advance("5m");
    expect(runs.map(({ time }) => time / minute)).toEqual([1, 2, 3, 4, 5]);
    expect(doneCount).toBe(5);
  });

  test("a sleep in it does", async () => {
    const { group } = await open({ onError() {} });
    const runs = everywhere(group, "* * * * *", () => group.sleep("90s"), { overlap: "skip" });
    await group.advance("6m");
    expect(runs.map(({ time }) => time / minute)).toEqual([1, 3, 5]);
  });

  test("what it throws is told and recorded, and it is retried", async () => {
    const { group, told, a } = await open();
    const fail = (): Promise<never> => Promise.reject(new Error("no mail"));
    const runs = everywhere(group, "0 3 * * *", fail, { retries: 1, retryDelayMs: 10 * minute });
    await group.advance("24h");
    expect(runs.map(({ time }) => time)).toEqual([3 * hour, 3 * hour + 10 * minute]);
    expect(told.splice(0)).toContain("no mail");
    expect(JSON.stringify(await a.jobs())).toContain("no mail");
  });

  test("time goes on beside work that never ends", async () => {
    const { group, told } = await open({ workWaitMs: 5 });
    const runs = everywhere(group, "0 * * * *", forever, { timeoutMs: minute });
    await group.advance("2h1m");
    expect(runs).toHaveLength(2);
    expect(told.splice(0).join()).toContain("longer than its timeoutMs");
  });

  test("a leader that is told to end gets real time for that", async () => {
    const { group, a } = await open({ onError() {} });
    let hasEnded = false;
    void a.lead("boss", async ({ signal }) => {
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
      await realSleep(30);
      hasEnded = true;
    });
    await group.advance("1s");
    await group.cutOff(0);
    await group.advance("10s");
    expect(hasEnded).toBe(true);
  });

  test("a wait for a lock does not time out while its holder does real work", async () => {
    const { group } = await open();
    const all = group.stores.map((store) => store.withLock("x", () => realSleep(5, "done")));
    expect(await Promise.all(all)).toEqual(["done", "done", "done"]);
    expect(group.now).toBe(start);
  });

  test("but it does if the holder stays", async () => {
    const { group, a, b } = await open();
    await a.lock("x");
    await expect(b.lock("x", { timeoutMs: 20 })).rejects.toMatchObject({ code: "unavailable" });
    expect(group.now).toBe(start + 20);
  });
});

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
      schedule("0 3 * * *", "report", work);
      await group.advance("24h");
      expect(work).toHaveBeenCalledTimes(2);
      expect(() => group.useAsDefault(1)).toThrow(/default store already/);
      await group.close();
      await expect(defaultStore()).rejects.toMatchObject({ code: "invalid_options" });
    }
  });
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
