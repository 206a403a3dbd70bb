import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { tallyCountMax } from "../src/limits/tallies.ts";
import { Group } from "./linked-group.ts";
import { group, limit } from "./tolerant-group.ts";

const exact = { ...limit, tolerance: 0 };

test("a new visitor is answered while the link to the member is stalled", async () => {
  const [linked, { store, pair, far }] = await Group.of(1);
  await linked.done(store.rateLimit("first call", limit));
  await linked.done(far.member.increment({ key: "elsewhere", by: 40, ttlMs: 60_000 }));
  await linked.run(200);
  pair.toMember.stall();
  pair.toApplication.stall();
  const counts: number[] = [];
  for (const key of ["new", "elsewhere"]) {
    void store.rateLimit(key, limit).then(({ count }) => counts.push(count));
  }
  await linked.settle();
  expect(counts).toEqual([1, 41]);
});

test.for([
  ["member", 0],
  ["client", 6000],
] as const)(
  "a %s tells what is left of another process's window, after at most %i ms",
  async ([role, staleMs]) => {
    const { members, observer, start, run } = await group();
    await members.done(observer.rateLimit("ip", { cost: 40, ...exact }));
    const endMs = members.clock.now() + limit.windowMs;
    const process = await start(limit, role);
    await run(4000, [process]);
    const first = await process.take();
    expect(first.remaining).toBe(59);
    expect(Math.abs(members.clock.now() + first.resetMs - endMs)).toBeLessThan(200);
    await members.done(observer.rateLimit("ip", { cost: 59, ...exact }));
    await run(staleMs, [process]);
    const last = await process.take();
    expect(last).toMatchObject({ allowed: false, remaining: 0 });
    expect(Math.abs(members.clock.now() + last.retryAfterMs - endMs)).toBeLessThan(200);
  },
);

test("a table that lags is not used after the share has grown", async () => {
  const { members, start, run } = await group();
  const all = [await start(), await start(), await start(), await start(limit, "member")] as const;
  all[3].freezeTable();
  await all[0].passed(120);
  await members.done(all[0].store.close());
  await run(2000, all.slice(1));
  expect(await all[3].passed(20)).toBe(0);
});

test("a table that lags is not used after a confirmation", async () => {
  const { members, observer, start } = await group();
  const { freezeTable, passed } = await start(limit, "member");
  freezeTable();
  await members.done(observer.rateLimit("ip", { cost: 100, ...exact }));
  expect([await passed(30), await passed(30)]).toEqual([10, 0]);
});

longTest(
  "a table that lags is not used after a confirmation whose tally was forgotten",
  async () => {
    const { members, observer, start } = await group();
    const { store, freezeTable, passed } = await start(limit, "member");
    freezeTable();
    await members.done(observer.rateLimit("ip", { cost: 100, ...exact }));
    expect(await passed(30)).toBe(10);
    for (let from = 0; from <= tallyCountMax; from += 1000) {
      await members.done(
        Promise.all(
          Array.from({ length: 1000 }, (_, at) => store.rateLimit(`${from + at}`, limit)),
        ),
      );
      await members.run(150);
    }
    expect(await passed(30)).toBe(0);
  },
);

test.for(["ip", { prefix: "i" }])(
  "a table that lags is not used after the process has reset %j",
  async (reset) => {
    const { members, observer, start } = await group();
    await members.done(observer.rateLimit("ip", { cost: 50, ...exact }));
    const { store, freezeTable, take } = await start(limit, "member");
    freezeTable();
    await members.done<unknown>(
      typeof reset === "string" ? store.delete(reset) : store.delete(reset),
    );
    expect(await take()).toMatchObject({ count: 1 });
  },
);

test("a table that lags does not refuse for longer than a second, though the group answers", async () => {
  const { members, observer, start } = await group();
  const { freezeTable, passed, take } = await start(limit, "member");
  await passed(101);
  freezeTable();
  await members.done(observer.delete("ip"));
  await members.run(1000);
  await take("other", { cost: 50, ...limit });
  expect(await passed(1)).toBe(1);
});

test("one read a second serves all refused visitors, until the member is cut off", async () => {
  const { members, start } = await group();
  const { raw, take, passed, cutOff } = await start(limit, "member");
  const keys = ["a", "b", "c", "d"];
  for (const key of keys) await take(key, { cost: 100, ...limit });
  raw.increment.mockClear();
  for (let second = 0; second < 3; second++) {
    await members.run(1000);
    for (const key of keys) expect(await passed(5, key)).toBe(0);
  }
  const messages = [...raw.range.mock.calls, ...raw.increment.mock.calls];
  expect(messages.filter(([{ key }]) => keys.includes(key))).toHaveLength(3);
  cutOff();
  expect(await take("d")).toMatchObject({ allowed: false });
  await members.run(1000);
  await expect(take("d")).rejects.toThrow("cut off");
});
