import { expect, test } from "vitest";
import { ManualClock } from "../testing/manual-clock.ts";
import { CallDeadline } from "./call-deadline.ts";

test("once the time is over, a call may still look, but begins no write", () => {
  const clock = new ManualClock();
  const deadline = new CallDeadline(clock, { timeoutMs: 100 });
  clock.advance(60);
  expect(deadline.leftToWrite().timeoutMs).toBe(40);
  clock.advance(40);
  expect(deadline.left.timeoutMs).toBe(1);
  expect(() => deadline.leftToWrite()).toThrow(
    expect.objectContaining({ code: "unavailable", outcome: "not-applied" }),
  );
});
