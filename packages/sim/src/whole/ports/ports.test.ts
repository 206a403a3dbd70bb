import { clockConformance, networkConformance, randomConformance } from "@quorate/runtime/testing";
import { diskConformance } from "@quorate/wal/testing";
import { SeededRandom } from "@quorate/core";
import { expect, test } from "vitest";
import { aliveOn, simulatedDisk, simulatedNetworks, untilOf } from "../../../test/running-ports.ts";
import { Trace } from "../../engine/trace.ts";
import { SkewedClock } from "./skewed-clock.ts";
import { Timeline } from "./timeline.ts";

for (const ratePerMille of [1000, 250, 4000]) {
  clockConformance(
    (name, run) => test(`${name}, at a rate of ${ratePerMille}`, run),
    () => {
      const timeline = new Timeline(new Trace(undefined));
      const clock = new SkewedClock(timeline, aliveOn(1), 20, ratePerMille);
      return { clock, until: untilOf(timeline) };
    },
  );
}

test("a forgotten timer counts as left, and one that promise jobs will cancel does not", async () => {
  const timeline = new Timeline(new Trace(undefined));
  const clock = new SkewedClock(timeline, aliveOn(1), 20);
  clock.setTimer(0.001, () => {});
  const timer = clock.setTimer(100, () => {});
  let chain = Promise.resolve();
  for (let count = 0; count < 500; count++) chain = chain.then(() => {});
  void chain.then(() => timer.cancel());
  const counts: number[] = [];
  clock.countLeftTimers((count) => counts.push(count));
  await untilOf(timeline)(() => counts.length > 0);
  expect(counts).toEqual([1]);
});

randomConformance(test, () => new SeededRandom(1, 2));

networkConformance(test, simulatedNetworks);

diskConformance(async () => simulatedDisk(), {
  test,
  equal: (actual, expected, claim) => expect(actual, claim).toEqual(expected),
});

test("a clock that jumps shows more at once, and fires what is due", async () => {
  const timeline = new Timeline(new Trace(undefined));
  const clock = new SkewedClock(timeline, aliveOn(1), 1);
  const fired: number[] = [];
  clock.setTimer(1000, () => fired.push(clock.now()));
  clock.setTimer(3000, () => fired.push(clock.now()));
  clock.jump(2_000_000);
  expect(clock.now()).toBe(2000);
  await timeline.advance();
  expect(fired).toEqual([2000]);
  expect(timeline.now).toBe(0);
});

test("a clock that is suspended stands still with its timers, but for the time of day", async () => {
  const timeline = new Timeline(new Trace(undefined));
  const clock = new SkewedClock(timeline, aliveOn(1), 1, 500);
  const start = clock.wall();
  const fired: number[] = [];
  clock.setTimer(1000, () => fired.push(clock.now()));
  const untilWorldIs = async (ms: number): Promise<void> => {
    timeline.add(ms * 1000 - timeline.now, "world", () => {});
    while (timeline.now < ms * 1000) await timeline.advance();
  };
  await untilWorldIs(1000);
  expect([clock.now(), clock.wall() - start]).toEqual([500, 500]);
  clock.suspend();
  clock.setTimer(100, () => fired.push(clock.now()));
  await untilWorldIs(5000);
  expect([clock.now(), clock.wall() - start]).toEqual([500, 2500]);
  clock.setRate(1000);
  await untilWorldIs(6000);
  expect([clock.now(), clock.wall() - start]).toEqual([500, 3500]);
  expect(fired).toEqual([]);
  clock.resume();
  await untilWorldIs(7000);
  expect([clock.now(), clock.wall() - start]).toEqual([1500, 4500]);
  expect(fired).toEqual([600, 1000]);
});

test("a clock whose time of day is set tells so, and nothing else", () => {
  const clock = new SkewedClock(new Timeline(new Trace(undefined)), aliveOn(1), 1);
  const start = clock.wall();
  clock.setWall(-3_600_000_000);
  expect([clock.now(), clock.wall() - start]).toEqual([0, -3_600_000]);
  clock.jump(1_000_000);
  expect([clock.now(), clock.wall() - start]).toEqual([1000, -3_599_000]);
});

test("a process that is over does nothing more, and one that is paused does it later", async () => {
  const timeline = new Timeline(new Trace(undefined));
  const life = aliveOn(1);
  const clock = new SkewedClock(timeline, life, 1);
  const done: string[] = [];
  clock.defer(() => done.push("first"));
  life.isPaused = true;
  await timeline.advance();
  expect(done).toEqual([]);
  timeline.resume(life);
  await timeline.advance();
  expect(done).toEqual(["first"]);
  clock.defer(() => done.push("second"));
  life.isAlive = false;
  await timeline.advance();
  expect(done).toEqual(["first"]);
});

test("a process that blocks sees the time pass, and handles its timers only afterwards", async () => {
  const timeline = new Timeline(new Trace(undefined));
  const clock = new SkewedClock(timeline, aliveOn(1), 1);
  const firedAt: number[] = [];
  clock.setTimer(1, () => firedAt.push(timeline.now));
  clock.block(2000);
  clock.block(3000);
  clock.setTimer(1, () => firedAt.push(timeline.now));
  expect([clock.now(), timeline.now]).toEqual([5, 0]);
  await untilOf(timeline)(() => firedAt.length === 2);
  expect([...firedAt, clock.now()]).toEqual([5000, 6000, 6]);
});
