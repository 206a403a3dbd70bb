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
  expect(deadline.covers(100)).toBe(true);
  deadline.add("second");
  deadline.start(clock);
  clock.advance(99);
  expect(ended).toEqual([]);
  clock.advance(3);
  expect(ended).toEqual(["first", "second"]);
});

test("no call joins with another timeout, once the time runs, or after all have ended", () => {
  const running = newDeadline();
  expect(running.deadline.covers(101)).toBe(false);
  running.deadline.start(running.clock);
  expect(running.deadline.covers(100)).toBe(false);
  const over = newDeadline();
  over.deadline.leave();
  expect(over.deadline.covers(100)).toBe(false);
});

test("it passes as long as one call is pending, and not after the last has ended", () => {
  const seen = [1, 2].map((endedCount) => {
    const { clock, deadline, ended } = newDeadline();
    deadline.add("second");
    deadline.start(clock);
    for (let count = 0; count < endedCount; count++) deadline.leave();
    clock.advance(200);
    return ended.length > 0;
  });
  expect(seen).toEqual([true, false]);
});

test("timeouts within one millisecond share the longest of them", () => {
  const clock = new ManualClock();
  const deadline = new SharedDeadline(new Deadlines(clock, (work) => work()), 99.2, () => {}, "");
  expect([99.7, 99.4, 99].map((ms) => deadline.covers(ms))).toEqual([true, true, false]);
  deadline.start(clock);
  expect(deadline.at - clock.now()).toBeCloseTo(99.7);
});
