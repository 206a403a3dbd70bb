import assert from "node:assert/strict";
import { setTimeout as realSleep } from "node:timers/promises";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { day, everywhere, forever, hour, minute, open, second, start } from "./groups.ts";

describe("time", () => {
  test.each([1, 3])("%i instances run a daily job once a day, on time", async (instances) => {
    const { group } = await open({ instances });
    const runs = everywhere(group, "0 3 * * *");
    await group.advance("24h");
    expect(runs).toMatchObject([{ slot: 3 * hour, time: 3 * hour }]);
    expect(group.now).toBe(start + day);
  });

  longTest(
    "a week takes a few steps a day, and loses no lock, lead, presence or lease",
    async () => {
      let stepCount = 0;
      const { group, a, b, c } = await open({ onTime: () => stepCount++ });
      const runs = everywhere(group, "0 3 * * *");
      const lead = vi.fn(forever);
      for (const store of group.stores) void store.lead("boss", lead);
      const [lock, lease] = [await a.lock("x"), await b.lease({ ttlMs: hour })];
      await b.put("k", 1, { lease });
      await c.join("all");
      const flags = await c.mirror("flags/");
      await group.advance("7d");
      expect(runs).toHaveLength(7);
      expect([lock.signal.aborted, lease.signal.aborted]).toEqual([false, false]);
      expect(await c.tryLock("x")).toBeUndefined();
      expect([await a.count("k"), (await a.members("all")).length]).toEqual([1, 1]);
      expect([lead.mock.calls.length, flags.isCurrent]).toEqual([1, true]);
      expect(stepCount).toBeLessThan(100);
    },
  );

  longTest("a slot at the very end runs, and a zone changes its offset", async () => {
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

  test("a loop over a list moves the time, if the group must first elect a leader", async () => {
    const { group, a } = await open();
    await a.put("k", 1);
    for (const instance of [0, 1, 2]) await group.crash(instance);
    for (const instance of [0, 1, 2]) await group.restart(instance);
    const keys = [];
    for await (const { key } of a.list()) keys.push(key);
    expect(keys).toEqual(["k"]);
    expect(group.now).toBeGreaterThan(start);
  });

  test("after skipped time, a read that needs a recent heartbeat gets one", async () => {
    const { group } = await open();
    for (const store of group.stores) {
      await group.advance("1h");
      await store.get("k", { consistency: "local", stalenessMsMax: 500 });
    }
    expect(group.now).toBeLessThan(start + 3 * hour + second);
  });

  test("counters, rate limits and mirrors follow the group's time", async () => {
    const { group, a, b, c } = await open();
    const flags = await c.mirror("flags/");
    await a.put("flags/dark", true, { ttlMs: hour });
    await b.increment("visits", 1, { ttlMs: hour });
    const limit = { limit: 1, windowMs: hour };
    const allowed = async () => (await a.rateLimit("api", limit)).allowed;
    await group.advance("1m");
    expect([await allowed(), await allowed(), flags.size]).toEqual([true, false, 1]);
    await group.advance("2h");
    expect([await allowed(), await b.count("visits"), flags.size]).toEqual([true, 0, 0]);
  });
});

describe("work", () => {
  longTest("real timers in it take none of the group's time", async () => {
    const { group } = await open();
    let doneCount = 0;
    const runs = everywhere(group, "* * * * *", () => realSleep(2).then(() => doneCount++));
    await group.advance("5m");
    expect(runs.map(({ time }) => time / minute)).toEqual([1, 2, 3, 4, 5]);
    expect(doneCount).toBe(5);
  });

  longTest("a sleep in it does", async () => {
    const { group } = await open({ onError() {} });
    const runs = everywhere(group, "* * * * *", () => group.sleep("90s"), { overlap: "skip" });
    await group.advance("6m");
    expect(runs.map(({ time }) => time / minute)).toEqual([1, 3, 5]);
  });

  longTest("also within a lock", async () => {
    const { group, a } = await open();
    const end = vi.fn<(time: number) => void>();
    everywhere(group, "0 3 * * *", async () => {
      await a.withLock("x", () => group.sleep("1h"));
      end(group.now - start);
    });
    await group.advance("24h");
    expect(end.mock.calls).toEqual([[4 * hour]]);
  });

  longTest("an update does not time out behind one whose change does real work", async () => {
    const { group, a } = await open();
    await Promise.all([1, 2, 3].map(() => a.update("n", (n = 0) => realSleep(5, n + 1))));
    expect([(await a.get("n"))?.value, group.now]).toEqual([3, start]);
  });

  longTest(
    "instances that keep updating one key take turns, and need no time for that",
    async () => {
      const { group } = await open();
      const counts = group.stores.map(async (store) => {
        let count = 1;
        while ((await store.update<number>("n", (n = 0) => n + 1)).value < 60) count += 1;
        return count;
      });
      expect(Math.min(...(await Promise.all(counts)))).toBeGreaterThan(10);
      expect(group.now).toBe(start);
    },
  );

  test("what it throws is told and recorded, and it is retried", async () => {
    const { group, told, a } = await open();
    const fail = (): Promise<never> => Promise.reject(new Error("no mail"));
    const runs = everywhere(group, "0 3 * * *", fail, { retries: 1, retryDelayMs: 10 * minute });
    await group.advance("24h");
    expect(runs.map(({ time }) => time)).toEqual([3 * hour, 3 * hour + 10 * minute]);
    expect(told.splice(0)).toContain("no mail");
    expect(JSON.stringify(await a.jobs())).toContain("no mail");
  });

  const likeJest = Object.assign(new Error("no match"), { matcherResult: { pass: false } });
  test.for<[string, () => unknown]>([
    ["Vitest", () => expect("report").toBe("no match")],
    ["node:assert", () => assert.fail("no match")],
    ["Jest", () => Promise.reject(likeJest)],
  ])("an assertion of %s that fails in it rejects the next advance, once", async ([, work]) => {
    const printed = vi.spyOn(console, "error").mockImplementation(() => {});
    onTestFinished(() => printed.mockRestore());
    const { group } = await open({ onError: undefined });
    everywhere(group, "0 3 * * *", work);
    await expect(group.advance("4h")).rejects.toThrow("no match");
    await group.advance("1h");
  });

  test("other errors, and assertions that an onError takes, reject no advance", async () => {
    const printed = vi.spyOn(console, "error").mockImplementation(() => {});
    onTestFinished(() => printed.mockRestore());
    const [plain, listening] = [await open({ onError: undefined }), await open()];
    everywhere(plain.group, "0 3 * * *", () => Promise.reject(new Error("no mail")));
    everywhere(listening.group, "0 3 * * *", () => assert.fail("no match"));
    await plain.group.advance("4h");
    await listening.group.advance("4h");
    expect([printed.mock.calls.length, listening.told.splice(0)]).toEqual([1, ["no match"]]);
  });

  longTest("time goes on beside work that never ends", async () => {
    const { group, told } = await open({ workWaitMs: 5 });
    const runs = everywhere(group, "0 * * * *", forever, { timeoutMs: minute });
    await group.advance("2h1m");
    expect(runs).toHaveLength(2);
    expect(told.splice(0).join()).toContain("longer than its timeoutMs");
  });

  test("a leader that is told to end gets real time for that", async () => {
    const { group, a } = await open({ onError() {} });
    const times: number[] = [];
    void a.lead("boss", async ({ signal }) => {
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
      times.push(group.now);
      await realSleep(10);
      times.push(group.now);
    });
    await group.advance("1s");
    await group.cutOff(0);
    await group.advance("10s");
    expect(times).toEqual([expect.any(Number), times[0]]);
  });

  longTest("a wait for a lock does not time out while its holder does real work", async () => {
    const { group } = await open();
    const all = group.stores.map((store) => store.withLock("x", () => realSleep(5, "done")));
    expect(await Promise.all(all)).toEqual(["done", "done", "done"]);
    expect(group.now).toBe(start);
  });

  longTest("but it does if the holder stays", async () => {
    const { group, a, b } = await open();
    await a.lock("x");
    await expect(b.lock("x", { timeoutMs: 20 })).rejects.toMatchObject({ code: "unavailable" });
    expect(group.now).toBe(start + 20);
  });
});
