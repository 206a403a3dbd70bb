import { expect, test } from "vitest";
import { DelayLimit } from "./limit.ts";

test("the fixed cost of a slow call of apply stays known while every round is full", () => {
  const callMs = 400;
  const limit = new DelayLimit(1);
  const applyCommands = (amount: number): void => {
    const round = { amount, peak: amount, delayMs: callMs + amount, fixedMsMin: undefined };
    limit.onRound({ ...round, isBurst: false, isExact: true }, 400);
  };
  // Two rounds with different amounts reveal the fixed cost.
  for (const amount of [100, 1000]) applyCommands(amount);
  for (let count = 0; count < 30; count++) {
    applyCommands(limit.amount);
    expect(limit.fixedMs).toBeCloseTo(callMs);
  }
});
