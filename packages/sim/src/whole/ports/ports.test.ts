import { clockConformance, networkConformance, randomConformance } from "@quorate/runtime/testing";
import { diskConformance, MemoryDisk } from "@quorate/wal/testing";
import { SeededRandom } from "@quorate/core";
import { expect, test } from "vitest";
import { Trace } from "../../engine/trace.ts";
import { FrameNetwork } from "./frame-network.ts";
import type { NetworkDeps } from "./network-deps.ts";
import { SkewedClock } from "./skewed-clock.ts";
import { TimedDisk } from "./timed-disk.ts";
import { type Life, Timeline } from "./timeline.ts";

const aliveOn = (node: number): Life => ({ node, isAlive: true, isPaused: false });

/** Advances a timeline until `condition` holds, for at most a minute of simulated time. */
function untilOf(timeline: Timeline): (condition: () => boolean) => Promise<void> {
  return async (condition) => {
    let ticks = 0;
    const tick = (): void => {
      ticks += 1;
      if (ticks < 60_000) timeline.add(1000, "world", tick);
    };
    tick();
    while (!condition()) {
      if (ticks >= 60_000) throw new Error(`never: ${condition.toString()}`);
      await timeline.advance();
    }
  };
}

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

const calmHost: NetworkDeps = {
  ids: [1, 2, 3],
  deadConnectionUs: 1000,
  connectUs: 100,
  lookupUs: 0,
  isNarrow: () => false,
  delay: () => 50,
  fate: () => undefined,
  sent: () => {},
  happened: () => {},
};

networkConformance(test, async () => {
  const timeline = new Timeline(new Trace(undefined));
  const network = new FrameNetwork(timeline, calmHost);
  return {
    network: (id) => network.network(aliveOn(id)),
    address: () => "",
    until: untilOf(timeline),
    close: async () => {},
  };
});

/** A disk whose time advances by itself: each call completes before the next one is examined. */
function newDisk(): TimedDisk {
  const timeline = new Timeline(new Trace(undefined));
  const host = {
    latency: (): number => {
      // The call is added after this function returns, and can then be awaited.
      void Promise.resolve().then(() => timeline.advance());
      return 5;
    },
    before: (): undefined => undefined,
    after: (): void => {},
  };
  return new TimedDisk(new MemoryDisk(), timeline, aliveOn(1), host);
}

diskConformance(async () => newDisk(), {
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
