import { expect, test } from "vitest";
import { ManualClock } from "../testing/manual-clock.ts";
import { Deadlines } from "./deadlines.ts";
import { SharedDeadline } from "./shared-deadline.ts";

function newDeadline(): { clock: ManualClock; deadline: SharedDeadline<string>; ended: string[] } {
  const clock = new ManualClock();
  const ended: string[] = [];
  const deadlines = new Deadlines(clock, (work) => work());
  const deadline = new SharedDeadline(deadlines, 100, (call) => ended.push(call), "first");
  return { clock, deadline, ended };
}

test("a call that joins late in a long turn still has its whole time", () => {
  const { clock, deadline, ended } = newDeadline();
  clock.pause(80);
  expect(deadline.join("second", 100)).toBe(true);
  deadline.start(clock);
  clock.advance(99);
  expect(ended).toEqual([]);
  clock.advance(3);
  expect(ended).toEqual(["first", "second"]);
});

test("no call joins with another timeout, once the time runs, or after all have ended", () => {
  const running = newDeadline();
  expect(running.deadline.join("other", 101)).toBe(false);
  running.deadline.start(running.clock);
  expect(running.deadline.join("late", 100)).toBe(false);
  const over = newDeadline();
  over.deadline.leave();
  expect(over.deadline.join("late", 100)).toBe(false);
});

test("it passes as long as one call is pending, and not after the last has ended", () => {
  const seen = [1, 2].map((endedCount) => {
    const { clock, deadline, ended } = newDeadline();
    deadline.join("second", 100);
    deadline.start(clock);
    for (let count = 0; count < endedCount; count++) deadline.leave();
    clock.advance(200);
    return ended.length > 0;
  });
  expect(seen).toEqual([true, false]);
});
