import { once } from "node:events";
import { setTimeout as realSleep } from "node:timers/promises";
import type { Tenure } from "@quorate/coordinate";
import { at } from "@quorate/core";
import { describe, expect, test, vi } from "vitest";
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
    let stepCount = 0;
    const { group, a, b } = await open({ onTime: () => stepCount++ });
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
    expect(stepCount).toBeLessThan(1000);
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

test("a loop of calls that leaves no room for time is told", async () => {
  const { group, a } = await open({ instances: 1, workWaitMs: 0 });
  void a.lead("boss", async ({ signal }) => {
    while (!signal.aborted) await a.get("k");
  });
  await group.cutOff(0);
  await expect(group.advance("1s")).rejects.toThrow("no time can pass");
});
