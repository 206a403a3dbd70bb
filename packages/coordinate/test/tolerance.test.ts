import { RaftError } from "@quorate/core";
import { expect, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { storeOfMember } from "./member-store.ts";
import { group, limit } from "./tolerant-group.ts";

test("calls are answered before they are counted, and many keys share an entry of the log", async () => {
  const { members, start, counted } = await group();
  const { store, raw } = await start();
  const index = (): number => members.leader.replica.status().commitIndex;
  const before = index();
  for (const count of [1, 2, 3]) {
    for (let key = 0; key < 200; key++) {
      const answer = {
        allowed: true,
        count,
        remaining: 100 - count,
        retryAfterMs: 0,
        resetMs: 60_000,
      };
      expect(await store.rateLimit(`${key}`, limit)).toEqual(answer);
    }
  }
  expect(raw.increment).not.toHaveBeenCalled();
  await members.run(150);
  expect([await counted("0"), await counted("199")]).toEqual([3, 3]);
  // A further entry may give the new keys their time.
  expect(index() - before).toBeLessThanOrEqual(2);
});

test("the more of a share a count fills, the sooner it is sent", async () => {
  const { start, run, counted } = await group();
  const { passed } = await start();
  for (const count of [1, 2, 6]) await passed(1, `${count}`);
  await run(200, []);
  for (const count of [1, 2, 6]) await passed(count, `${count}`);
  const seen = [];
  for (const ms of [100, 1000, 4000]) {
    await run(ms, []);
    seen.push([await counted("1"), await counted("2"), await counted("6")].join());
  }
  expect(seen).toEqual(["1,1,7", "1,3,7", "2,3,7"]);
});

test("a process that is alone allows the limit, and more after the wait that it announces", async () => {
  const { members, start } = await group();
  const { passed, take } = await start();
  const short = { ...limit, windowMs: 900 };
  expect(await passed(150)).toBe(100);
  expect(await take("short", { ...short, cost: 100 })).toMatchObject({ allowed: true });
  const { allowed, retryAfterMs } = await take("short", short);
  await members.run(retryAfterMs, 1);
  expect([allowed, await take("short", short)]).toMatchObject([false, { allowed: true, count: 1 }]);
});

test("a visitor over the limit costs one read a second, which finds another process's reset", async () => {
  const { members, observer, start } = await group();
  const { passed, raw } = await start();
  await passed(101);
  const messages = (): number =>
    [...raw.range.mock.calls, ...raw.increment.mock.calls].filter(([{ key }]) => key === "ip")
      .length;
  const before = messages();
  expect([await passed(500), messages() - before]).toEqual([0, 0]);
  await members.run(1000);
  expect([await passed(500), messages() - before]).toEqual([0, 1]);
  await members.done(observer.delete("ip"));
  await members.run(1000);
  expect(await passed(150)).toBe(100);
});

test("six processes with stale counts add no more than the tolerance", async () => {
  const { start, run, shares } = await group();
  const all = [];
  while (all.length < 6) all.push(await start());
  await run(5000, all);
  expect(await shares()).toEqual([2, 2, 2, 2, 2, 2]);
  for (const process of all) await process.passed(1);
  await run(200, []);
  const passed = [];
  for (const process of all) passed.push(await process.passed(120));
  expect(passed).toEqual([94, 5, 5, 5, 5, 5]);
});

test("processes that begin together do not take more than the whole tolerance", async () => {
  const { members, member, shares } = await group();
  await shares();
  const stores = [1, 2, 3, 4, 5].map((id) => storeOfMember(members, { id, store: member }));
  await members.done(Promise.all(stores.map((store) => store.rateLimit("ip", limit))));
  await members.run(500);
  expect(await shares()).toEqual([0, 0, 4, 4, 4]);
});

test("a process reads its counts anew when it takes over another's share", async () => {
  const { members, start, run } = await group();
  const all = [await start(), await start(), await start(), await start()] as const;
  await all[3].passed(1);
  await all[0].passed(120);
  await members.done(all[0].store.close());
  await run(2000, all.slice(1));
  expect(await all[3].passed(20)).toBe(0);
});

longTest("a process that is cut off allows only its share, and keeps it for a window", async () => {
  const { start, run, shares } = await group();
  const { passed, cutOff, take } = await start();
  await passed(1);
  await passed(1, "later");
  await run(200, []);
  cutOff();
  expect(await passed(50)).toBe(10);
  await run(2000, []);
  expect(await passed(50)).toBe(0);
  await run(4000, []);
  await expect(take("later")).rejects.toThrow("cut off");
  await run(60_000, []);
  expect(await shares()).toEqual([4]);
  await run(7000, []);
  expect(await shares()).toEqual([]);
});

test("a share does not shrink or end while it covers calls that the group has not counted", async () => {
  const { members, start, run, shares } = await group();
  const all = [await start(), await start(), await start()] as const;
  all[0].raw.increment.mockRejectedValue(new RaftError("deadline_exceeded", "lost"));
  expect(await all[0].passed(50)).toBe(10);
  const late = await start();
  await run(5000, [...all, late]);
  expect(await shares()).toEqual([2, 2.8, 3.2, 4]);
  await members.done(all[0].store.close());
  expect(await shares()).toContain(4);
});

test("a machine that was suspended does not use its share", async () => {
  const { members, start } = await group();
  const { passed, cutOff } = await start();
  await passed(1);
  cutOff();
  vi.spyOn(members.clock, "wall").mockReturnValue(members.clock.wall() + 6000);
  expect(await passed(1)).toBe(0);
});

test("a longer window is exact until the record of the share outlives it", async () => {
  const { members, start } = await group();
  const { take, raw } = await start({ ...limit, windowMs: 1000 });
  await take();
  expect(raw.increment.mock.calls).toMatchObject([[{ max: 100 }, {}]]);
  await members.run(200);
  await take();
  expect(raw.increment).toHaveBeenCalledOnce();
});

test.for([
  ["busy", 3],
  ["deadline_exceeded", undefined],
] as const)("after the error %s, the group's count is %s", async ([code, count]) => {
  const { start, run, counted } = await group();
  const { passed, raw } = await start();
  raw.increment.mockRejectedValueOnce(new RaftError(code, "failed"));
  await passed(3);
  await run(2500, []);
  expect(await counted()).toBe(count);
});

longTest(
  "a process that makes no calls during an outage keeps its counts and its one share",
  async () => {
    const { start, run, counted, shares } = await group();
    const process = await start();
    const { range, write, increment } = process.raw;
    await process.passed(3);
    process.cutOff("unavailable");
    await run(30_000, []);
    for (const call of [range, write, increment]) call.mockReset();
    await run(4000, [process]);
    expect([await counted(), await shares()]).toEqual([3, [4]]);
  },
);

test("a count that fails is not sent after the reset that has waited for it", async () => {
  const { members, start, run, counted, shares } = await group();
  const { store, raw, passed } = await start();
  await passed(5);
  raw.increment.mockRejectedValueOnce(new RaftError("unavailable", "failed"));
  await members.done(store.delete("ip"));
  await run(2500, []);
  await members.done(store.close());
  expect([await counted(), await shares()]).toEqual([undefined, [2]]);
});

test("a reset that waits for a count does not delay other keys", async () => {
  const { members, start, counted } = await group();
  const { store, raw, passed } = await start();
  await passed(1);
  raw.increment.mockReturnValueOnce(new Promise(() => {}));
  const reset = store.delete("ip", { timeoutMs: 500 }).catch(String);
  await members.done(store.put("other", 1, { timeoutMs: 100 }));
  expect(await counted("other")).toBe(1);
  expect(await members.done(reset)).toContain("waited 500 ms for earlier counts of the key");
});

test("a count that is refused for good fails the key's next call", async () => {
  const { members, start } = await group();
  const { raw, take } = await start();
  raw.increment.mockRejectedValue(new RaftError("invalid_argument", "refused"));
  await take();
  await members.run(200);
  await expect(take()).rejects.toThrow("refused");
});

test("a process's own refunds and resets follow its counts, and its next call sees them", async () => {
  const { members, start } = await group();
  const { store, passed, take } = await start();
  await passed(3);
  expect(await members.done(store.increment("ip", -1))).toBe(2);
  expect(await take()).toMatchObject({ count: 3 });
  await members.done(store.delete("ip"));
  expect(await passed(150)).toBe(100);
  await members.done(store.delete({ prefix: "i" }));
  expect(await take()).toMatchObject({ allowed: true, count: 1 });
  expect(await take("ip", { ...limit, tolerance: 0 })).toMatchObject({ count: 2 });
});

test("a store that closes sends its counts and gives its share back, as does an idle one", async () => {
  const { members, start, run, counted, shares } = await group();
  const [closing, idle] = [await start(), await start()];
  await closing.passed(3);
  await members.done(closing.store.close());
  expect([await counted(), await shares()]).toEqual([3, [4]]);
  await run(13_000, []);
  expect(await shares()).toEqual([]);
  await run(200, [idle]);
  expect(await shares()).toEqual([4]);
});

test("a process whose record was deleted takes a new share", async () => {
  const { members, observer, start, run, shares } = await group();
  const process = await start();
  await members.done(observer.delete({ prefix: "_quorate/" }));
  await run(2200, [process]);
  expect(await shares()).toEqual([4]);
});

test("a limit that tolerates less than one call is exact, and takes no share", async () => {
  const { start, counted, shares } = await group();
  const logins = { ...limit, limit: 3 };
  const { take } = await start(logins);
  await take("ip", logins);
  expect([await counted(), await shares()]).toEqual([1, []]);
});

test("in a group that is too old, limits are exact, and the process says so once", async () => {
  const { start, run, counted } = await group({ formatMax: 3 });
  const process = await start();
  await run(4000, [process]);
  expect([await process.passed(3), await counted()]).toEqual([3, 3]);
  expect(process.warned).toEqual([expect.stringMatching(/are exact .* needs format 4/)]);
});

longTest("a process warns if killed ones hold the whole tolerance", async () => {
  const { start, run } = await group();
  for (const killed of [await start(), await start(), await start()]) killed.cutOff();
  const process = await start();
  // The others count as killed after six seconds, and then the calls of half a minute are judged.
  await run(42_000, [process]);
  expect(process.warned).toEqual([
    expect.stringContaining("other processes hold the whole tolerance"),
  ]);
});

longTest("calls wait once the group falls behind in counting", async () => {
  const { members, start } = await group();
  const { store, raw } = await start();
  raw.increment.mockReturnValue(new Promise(() => {}));
  let answered = 0;
  for (let key = 0; key < 5000; key++) void store.rateLimit(`${key}`, limit).then(() => answered++);
  await members.settle();
  expect(answered).toBe(4096);
});

longTest("a process that only waits for the living to make room blames no tolerance", async () => {
  const { start, run } = await group();
  const all = [await start(), await start(), await start()];
  const late = await start();
  for (let key = 0; key < 30; key++) await late.passed(1, `${key}`);
  await run(32_000, [...all, late]);
  // This call has to read its count, and so ends the period in which the calls are judged.
  await late.passed(1, "new");
  expect(late.warned).toEqual([]);
});
