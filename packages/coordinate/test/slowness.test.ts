// @module-tag long
import { at } from "@quorate/core";
import { expect, test } from "vitest";
import { sampled } from "../../../scripts/suite/effort.ts";
import type { Tenure } from "../src/locks/coordination.ts";
import { type Holder, Holders } from "./holders.ts";

const ordinary: Record<string, (holder: Holder, holders: Holders) => unknown> = {
  "writes of 300 ms": (holder) => (holder.delayMs = 300),
  "answers of 1.1 s": (holder) => (holder.delayMs = 1100),
  "an election": async (holder, { members }) => {
    await members.run(1400);
    holder.delayMs = Infinity;
    await members.run(2000);
    holder.delayMs = 0;
  },
  "two seconds of synchronous work": async (holder, { members }) => {
    await members.run(1400);
    holder.block(2000);
  },
};

test.each(sampled(Object.entries(ordinary), 1))(
  "by default, lead survives %s",
  async (_, happen) => {
    const holders = await Holders.ready();
    const a = holders.start();
    void a.lead("x", holders.work("a"));
    await happen(a, holders);
    await holders.members.run(10_000);
    expect([holders.order, at(holders.runs, 0).signal.aborted, a.warnings]).toEqual([
      "a",
      false,
      [],
    ]);
  },
);

test("a task that always blocks for too long is told once, with a ttlMs that would do", async () => {
  const holders = await Holders.ready();
  const a = holders.start();
  const work = (tenure: Tenure): Promise<void> => {
    a.block(1000);
    return holders.work("a")(tenure);
  };
  void a.lead("x", work, { ttlMs: 800 });
  await holders.members.until(() => holders.runs.length === 2);
  expect(a.warnings).toEqual([]);
  await holders.members.until(() => holders.runs.length === 4);
  const told =
    /keeps losing the leadership of "x": its event loop was blocked.* from 800 to [34]000$/;
  expect(a.warnings).toEqual([expect.stringMatching(told)]);
});

test("a process that blocks only between its locks has lost none", async () => {
  const holders = await Holders.ready();
  const { members } = holders;
  const a = holders.start();
  for (let count = 0; count < 3; count++) {
    await members.done(a.withLock("x", () => {}, { ttlMs: 500 }));
    members.clock.pause(450);
  }
  expect(a.warnings).toEqual([]);
});

test("a presence that keeps dropping out blames the group", async () => {
  const holders = await Holders.ready();
  const { members } = holders;
  const a = holders.start();
  await members.done(a.join("api", null, { ttlMs: 500 }));
  for (let count = 0; count < 3; count++) {
    a.delayMs = Infinity;
    await members.run(600);
    a.delayMs = 0;
    await members.run(600);
  }
  const told = /keeps losing a place in "api": the group does not confirm.* from 500 to 2000$/;
  expect(a.warnings).toEqual([expect.stringMatching(told)]);
});

test("campaigns that cannot begin are told once, and one that waits its turn is not", async () => {
  const holders = await Holders.ready();
  const [a, b] = [holders.start(), holders.start()];
  a.delayMs = Infinity;
  for (const name of ["x", "y"]) void a.lead(name, holders.work("a"));
  for (const who of ["b", "c"]) void b.lead("x", holders.work(who));
  await holders.members.run(21_000);
  expect(a.warnings).toEqual([
    expect.stringMatching(/the leadership of "x": it is cut off.*majority/),
  ]);
  expect(b.warnings).toEqual([]);
});

test("a task that ignores its signal is told, and is work for as long as it winds down", async () => {
  const holders = await Holders.ready();
  const { members } = holders;
  const a = holders.start();
  const [resigning, ending] = [new AbortController(), new AbortController()];
  const work = (): Promise<unknown> =>
    new Promise((resolve) => ending.signal.addEventListener("abort", resolve));
  const leading = a.lead("x", work, { signal: resigning.signal });
  expect(a.activities).toEqual(["waiting"]);
  await members.run(100);
  expect(a.activities).toEqual(["waiting"]);
  resigning.abort();
  await members.run(5100);
  expect(a.activities).toEqual(["stopping"]);
  expect(a.warnings).toEqual([
    expect.stringContaining('the leadership of "x" still runs 5000 ms after'),
  ]);
  ending.abort();
  await members.done(leading);
  expect(a.activities).toEqual([]);
});

test("a lock that is awaited for ever is no work, unless it is for a function", async () => {
  const holders = await Holders.ready();
  const { members } = holders;
  const a = holders.start();
  await members.done(a.lock("x", { timeoutMs: Infinity }));
  expect(a.activities).toEqual(["waiting"]);
  const during = a.withLock("y", () => [...a.activities], { timeoutMs: Infinity });
  expect(await members.done(during)).toContain("working");
});

test("a lock is work, a presence is not, and neither is anything once it is given up", async () => {
  const holders = await Holders.ready();
  const { members } = holders;
  const a = holders.start();
  const me = await members.done(a.join("api"));
  expect(a.activities).toEqual(["waiting"]);
  const lock = await members.done(a.lock("x"));
  expect(a.activities).toContain("working");
  expect(await members.done(a.tryLock("x"))).toBeUndefined();
  await members.done(Promise.all([lock.release(), me.leave()]));
  expect(a.activities).toEqual([]);
});
