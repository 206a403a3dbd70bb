import { expect, test } from "vitest";
import { CommandWindow, leaderQueueMs } from "./command-window.ts";
import { CostModel } from "./cost-model.ts";

const clock = { now: () => 0 };

/** A leader's window with a fixed delay of 200 ms, and ten commands in flight that take 1 ms each. */
function windowInUse(): CommandWindow {
  const cost = new CostModel();
  cost.observe(1, 1);
  cost.observe(100, 100);
  const apply = { cost, workShare: 1, wasStall: false };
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
  expect(window.hasRoom(100, 205, clock)).toBe(true);
  for (let count = 0; count < 40; count++) window.enter(100, 400);
  expect(window.hasRoom(100, 205, clock)).toBe(false);
  expect(window.hasRoom(100, 1000, clock)).toBe(true);
});

test("under overload, a command with no time to spare joins no queue", () => {
  const window = windowInUse();
  window.setState("overloaded", 400);
  expect(window.hasRoom(100, 205, clock)).toBe(false);
  expect(window.hasRoom(100, 1000, clock)).toBe(true);
});
