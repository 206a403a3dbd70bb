import { expect, test } from "vitest";
import { burstCountOf, CommandWindow, leaderQueueMs } from "./command-window.ts";
import { LatencyModel } from "./latency-model.ts";

const clock = { now: () => 0 };

type Call = readonly [count: number, ms: number];

/** A leader's window with a base latency of 200 ms and ten commands in flight, after two calls of `apply`. */
function windowInUse(first: Call = [1, 1], second: Call = [100, 100]): CommandWindow {
  const model = new LatencyModel();
  model.observe(...first);
  model.observe(...second);
  const apply = { model, workShare: 1, wasStall: false };
  const window = new CommandWindow({ queueMs: leaderQueueMs, apply });
  window.serve(window.enter(100, 0), 200);
  const flight = window.enter(100, 200);
  window.join(flight, 100, 2);
  window.serve(flight, 400);
  for (let count = 0; count < 10; count++) window.enter(100, 400);
  return window;
}

test("a command with no time to spare joins a queue that is short beside the fixed delay", () => {
  const window = windowInUse();
  expect(window.admits(100, 205, clock)).toBe(true);
  for (let count = 0; count < 40; count++) window.enter(100, 400);
  expect(window.admits(100, 205, clock)).toBe(false);
  expect(window.admits(100, 1000, clock)).toBe(true);
});

test("a slope that may be jitter does not keep the calls of apply small", () => {
  expect(windowInUse([1, 90], [2, 110]).admits(100, 300, clock)).toBe(true);
  expect(windowInUse([1, 20], [2, 40]).admits(100, 300, clock)).toBe(false);
});

test("under overload, a command with no time to spare joins no queue", () => {
  const window = windowInUse();
  window.setState("overloaded", 400);
  expect(window.admits(100, 205, clock)).toBe(false);
  expect(window.admits(100, 1000, clock)).toBe(true);
});

test("a first round trip that met a stall does not make the weight seem free", () => {
  const window = new CommandWindow({ queueMs: leaderQueueMs });
  let now = 0;
  for (const [count, ms] of [
    [10, 1100],
    [11, 660],
    [16, 960],
  ] as const) {
    const flight = window.enter(100_000, now);
    while (flight.count < count) window.join(flight, 100_000, 0);
    window.serve(flight, (now += ms));
  }
  expect(window.costBytesMax).toBeLessThan(4_000_000);
});

test("answers that come in two parts do not make the rate seem higher", () => {
  const window = new CommandWindow({ queueMs: leaderQueueMs });
  // Throughout, a round trip takes 50 ms, and a disk writes 4,000 bytes a millisecond.
  window.serve(window.enter(4000, 0), 51);
  const first = window.enter(2_000_000, 51);
  const second = window.enter(2_000_000, 51);
  window.serve(first, 1100);
  const { costBytesMax } = window;
  const late = window.enter(200_000, 1100);
  window.serve(second, 1101);
  window.serve(late, 1200);
  expect(costBytesMax).toBeGreaterThan(1_000_000);
  expect(window.costBytesMax).toBeLessThan(5_000_000);
});

test("commands that arrive within a moment do not leave one over for a second call of apply", () => {
  const model = new LatencyModel();
  model.observe(1, 500);
  const apply = { model, workShare: 1, wasStall: false };
  const window = new CommandWindow({ queueMs: leaderQueueMs, apply });
  window.serve(window.enter(100, 0), 500);
  while (window.admits(100, 2000, { now: () => 500.1 })) window.enter(100, 500);
  expect(window.count).toBe(burstCountOf(model));
});

test("small commands that wait for one another's syncs do not lower the known rate", () => {
  const apply = { model: new LatencyModel(), workShare: 1, wasStall: false };
  const window = new CommandWindow({ queueMs: leaderQueueMs, apply });
  window.serve(window.enter(40, 0), 150);
  const burst = window.enter(2_000_000, 150);
  window.join(burst, 2_000_000, 0);
  window.serve(burst, 320);
  const { costBytesMax } = window;
  const [first, second] = [window.enter(40, 320), window.enter(40, 330)];
  window.serve(first, 490);
  window.serve(second, 660);
  expect(window.costBytesMax).toBe(costBytesMax);
});

test("a longer fixed delay is not taken for a lower rate, although all commands are large", () => {
  const window = new CommandWindow({ queueMs: leaderQueueMs });
  let now = 0;
  /** Lets in as many commands as fit, up to `countMax`, and serves them after `ms`. */
  function trip(costBytes: number, countMax: number, ms: number): number {
    const flight = window.enter(costBytes, now);
    while (flight.count < countMax && window.admits(costBytes, 30_000, clock)) {
      window.join(flight, costBytes, 0);
    }
    const { count } = flight;
    window.serve(flight, (now += ms));
    return count;
  }
  trip(50, 1, 100);
  trip(100_000, 2, 110);
  window.setState("burst", now);
  window.enter(50, now);
  const counts = [2, 20, 20, 20, 20].map((countMax) => trip(100_000, countMax, 1200));
  expect(counts.at(-1)).toBe(20);
});

test("a light load gets no allowance while commands take half as long as the next one may", () => {
  const window = new CommandWindow({ queueMs: leaderQueueMs });
  window.serve(window.enter(100, 0), 1);
  const flight = window.enter(25_000, 1);
  window.join(flight, 25_000, 0);
  window.serve(flight, 41);
  window.enter(60_000, 100);
  expect(window.admits(20_000, 70, { now: () => 110 })).toBe(true);
  expect(window.admits(20_000, 70, { now: () => 140 })).toBe(false);
  expect(window.admits(20_000, 5000, { now: () => 140 })).toBe(true);
});

test("a stall that later commands have shared does not make their weight seem free", () => {
  const window = new CommandWindow({ queueMs: leaderQueueMs });
  window.serve(window.enter(40, 0), 6);
  const earlier = window.enter(500_000, 6);
  window.join(earlier, 500_000, 0);
  window.serve(earlier, 1006);
  const [first, second] = [window.enter(250_000, 1006), window.enter(800_000, 1006)];
  window.serve(first, 1556);
  window.serve(second, 1559);
  expect(window.costBytesMax).toBeLessThan(3_000_000);
});

test("a standing queue limits the bytes by the throughput that has been reached", () => {
  const window = new CommandWindow({ queueMs: leaderQueueMs });
  window.setState("burst", 0);
  let now = 0;
  // A single command would become the reference sample, so each flight has two.
  const serve = (bytes: number): void => {
    const flight = window.enter(bytes / 2, now);
    window.join(flight, bytes / 2, 0);
    window.serve(flight, (now += bytes / 100));
  };
  // In a second, the model allows 80 kB in flight, and two thirds of the throughput allow 67 kB.
  const admitsTotal = (bytes: number): boolean => {
    const flight = window.enter(20_000, now);
    const isAdmitted = window.admits(bytes - 20_000, 1000, { now: () => now });
    window.drop(flight, now);
    return isAdmitted;
  };
  serve(1000);
  serve(100_000);
  expect([75_000, 85_000].map(admitsTotal)).toEqual([true, false]);
  serve(100_000);
  expect([60_000, 75_000].map(admitsTotal)).toEqual([true, false]);
});
