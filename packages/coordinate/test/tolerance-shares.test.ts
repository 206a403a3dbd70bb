import { RaftError } from "@quorate/core";
import { expect, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import type { RateLimitOptions } from "../src/limits/rate-limit.ts";
import { Group } from "./linked-group.ts";
import { group, limit } from "./tolerant-group.ts";

/** Lets processes serve new visitors, and returns them with how many have answered the last by themselves. */
async function serve(processCount: number, options: RateLimitOptions, seconds: number) {
  const { members, start } = await group();
  const all = [];
  while (all.length < processCount) all.push(await start(options, "member"));
  let localCount = 0;
  for (let second = 0; second < seconds; second += 2) {
    await members.run(2000, 100);
    localCount = 0;
    for (const [at, { isLocal }] of all.entries()) {
      localCount += Number(await isLocal(`${second}/${at}`, options));
    }
  }
  return { localCount, warned: all.flatMap(({ warned }) => warned) };
}

test.for([
  ["returns its share once its counts have arrived", false, []],
  ["keeps the part of its share whose count has failed", true, ["72072"]],
] as const)("a process that exits %s", async ([, fails, records]) => {
  const [linked, process] = await Group.of(1);
  const { store, far } = process;
  await linked.done(store.rateLimit("first call", limit));
  await linked.run(200);
  await store.rateLimit("ip", { cost: 3, ...limit });
  if (fails) {
    vi.spyOn(far.member, "increment").mockRejectedValueOnce(new RaftError("busy", "failed"));
  }
  await linked.exit(process, "work");
  const valuesOf = async (key: string) =>
    (await linked.done(far.member.range({ key, end: `${key}~` }))).entries.map(
      ({ value }) => value,
    );
  expect([await valuesOf("ip"), await valuesOf("_quorate/limits/")]).toEqual([
    fails ? [] : ["3"],
    records,
  ]);
});

longTest("after three processes were killed in turn, the living have even shares", async () => {
  const { start, run } = await group();
  const living = [await start(), await start(), await start()];
  for (let turn = 0; turn < 3; turn++) {
    living.shift()?.cutOff();
    living.push(await start());
    await run(12_000, living);
  }
  const passed = [];
  for (const process of living) {
    process.raw.increment.mockRejectedValue(new RaftError("deadline_exceeded", "lost"));
    passed.push(await process.passed(20));
  }
  expect(Math.min(...passed)).toBeGreaterThanOrEqual(Math.max(2, Math.max(...passed) - 1));
});

test("the daily quota of killed processes does not hold up a limit per second", async () => {
  const { members, start, run } = await group();
  const [daily, short] = [
    { ...limit, windowMs: 86_400_000 },
    { ...limit, windowMs: 1000 },
  ];
  const killed = [await start(daily), await start(daily), await start(daily)];
  for (const { take } of killed) await take("short", short);
  await members.run(500);
  for (const { cutOff } of killed) cutOff();
  await run(14_000, []);
  expect(await (await start(short)).isLocal("a", short)).toBe(true);
  expect(await (await start(daily)).isLocal("b", daily)).toBe(false);
});

test("with ten calls a second, one process has the one tolerated call", async () => {
  expect(await serve(2, { limit: 10, windowMs: 1000, tolerance: 0.1 }, 2)).toMatchObject({
    localCount: 1,
  });
});

longTest(
  "with 60 calls a minute, only a seventh process is exact, and its advice helps",
  async () => {
    const options = { limit: 60, windowMs: 60_000, tolerance: 0.1 };
    expect(await serve(7, options, 70)).toEqual({
      localCount: 6,
      warned: [expect.stringContaining("A tolerance of 0.12 would be enough")],
    });
    expect(await serve(7, { ...options, tolerance: 0.12 }, 40)).toEqual({
      localCount: 7,
      warned: [],
    });
  },
);

test("a record of 0.5.0 counts in every kind, and 0.5.0 can add up the new records", async () => {
  const { members, observer, start, shares } = await group();
  await members.done(observer.put("_quorate/limits/1234567890123456", 10 * 60_060));
  await start();
  await start({ ...limit, windowMs: 1000 });
  expect(await shares()).toEqual([2, 2, 10]);
});

test("counts that have failed are sent again in batches, which end at a failure", async () => {
  const { members, start, run, counted } = await group();
  const { store, raw } = await start();
  raw.increment.mockRejectedValue(new RaftError("busy", "failed"));
  for (let key = 0; key < 600; key++) await store.rateLimit(`${key}`, limit);
  await members.until(() => raw.increment.mock.calls.length > 600);
  await run(500, []);
  expect(raw.increment.mock.calls.length).toBe(600 + 256);
  raw.increment.mockReset();
  await run(2500, []);
  expect([raw.increment.mock.calls.length, await counted("0"), await counted("599")]).toEqual([
    600, 1, 1,
  ]);
});
