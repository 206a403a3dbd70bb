import { expect, test } from "vitest";
import { Load } from "./load.ts";

const window = { count: 1, baseLatencyMs: 10, predictedLatencyMs: () => 400 };

/** Commands wait from `fromMs` to `toMs`. In every 100 ms, 10 bytes are served, and `arrived` bytes arrive. */
function wait(load: Load, fromMs: number, toMs: number, arrived = 20): void {
  for (let now = fromMs; now <= toMs; now += 100) {
    load.update(true, now, window);
    load.onServed(10, now, false);
    load.onArrived(arrived);
    load.update(true, now, window);
  }
}

test("a burst becomes an overload only if commands wait without a break", () => {
  const load = new Load();
  wait(load, 0, 1400);
  expect(load.state).toBe("burst");
  for (const now of [1400, 2800]) load.update(false, now, window);
  expect([load.state, load.waitingMs]).toEqual(["calm", 0]);
  wait(load, 3000, 4400);
  expect(load.state).toBe("burst");
  wait(load, 4500, 4500);
  expect(load.state).toBe("overloaded");
});

test("a queue that is empty for less time than commands have waited has had no break", () => {
  const load = new Load();
  wait(load, 0, 1000);
  for (const now of [1000, 1700]) load.update(false, now, window);
  wait(load, 1800, 1800);
  expect(load.state).toBe("overloaded");
});

test("the wait for an election is no overload", () => {
  const load = new Load();
  for (const now of [0, 4000]) load.update(true, now, window);
  wait(load, 4100, 4500);
  expect(load.state).toBe("burst");
});

test("an election in the middle of a burst is no overload either", () => {
  const load = new Load();
  wait(load, 0, 100);
  load.update(true, 2500, window);
  load.onServed(10, 2500, true);
  wait(load, 2600, 3000);
  expect(load.state).toBe("burst");
});

test("brief waits do not prolong an overload", () => {
  const load = new Load();
  wait(load, 0, 2000);
  load.update(false, 2000, window);
  for (let now = 2400; now <= 4000; now += 400) {
    load.update(true, now, window);
    load.update(false, now + 60, window);
  }
  expect(load.state).not.toBe("overloaded");
});

test("a burst that arrives over several turns drains", () => {
  const load = new Load();
  wait(load, 0, 100, 6000);
  wait(load, 200, 3000, 0);
  expect([load.state, load.isDraining]).toEqual(["overloaded", true]);
});

test("an overload outlasts the gap between two rounds, and then ends", () => {
  const load = new Load();
  wait(load, 0, 2000);
  load.update(false, 2900, window);
  expect([load.state, load.waitingMs]).toEqual(["overloaded", 2000]);
  load.update(false, 3000, window);
  expect(load.state).toBe("calm");
});

test.each([
  [5, true],
  [10, false],
])("if %d arrive while 10 are served, draining is %s", (arrived, isDraining) => {
  const load = new Load();
  wait(load, 0, 3000, arrived);
  expect(load.isDraining).toBe(isDraining);
});

test("an expiry in flight counts for no longer timeout, and only until a command is served", () => {
  const load = new Load();
  load.onExpired(1000);
  expect(load.hasExpired(1000)).toBe(false);
  load.update(true, 0, window);
  load.onExpired(1000);
  expect([500, 1000, 5000].map((ms) => load.hasExpired(ms))).toEqual([true, true, false]);
  load.onServed(10, 100, false);
  expect(load.hasExpired(1000)).toBe(false);
});
