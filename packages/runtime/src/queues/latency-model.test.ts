import { expect, test } from "vitest";
import { LatencyModel } from "./latency-model.ts";

function modelOf(...rounds: readonly (readonly [amount: number, ms: number])[]): LatencyModel {
  const model = new LatencyModel();
  for (const [amount, ms] of rounds) model.observe(amount, ms);
  return model;
}

test("one amount cannot tell the parts apart, so all of its time counts for the amount", () => {
  const model = modelOf([1, 300], [1, 300]);
  expect([model.hasFit, model.baseLatencyMs, model.amountWithin(1500)]).toEqual([false, 0, 5]);
});

test("two amounts give the fixed part, and a slope that errs on the steep side", () => {
  const model = modelOf([1, 105], [40, 300]);
  expect(model.baseLatencyMs).toBe(100);
  expect(model.slopeMs).toBeGreaterThan(5);
  expect(model.slopeMs).toBeLessThan(5.1);
});

test("a larger amount narrows a slope that a small one has left in doubt", () => {
  const model = modelOf([1, 1500], [2, 1500]);
  expect(model.slopeMs).toBeGreaterThan(20);
  model.observe(20, 1500);
  expect(model.slopeMs).toBeLessThan(2.5);
});

test("work that has waited for an earlier sync does not count as costly", () => {
  const model = modelOf([1, 40], [100, 40]);
  const { slopeMs } = model;
  model.observe(1, 79);
  expect(model.slopeMs).toBe(slopeMs);
  model.observe(1, 200);
  expect(model.slopeMs).toBeGreaterThan(100);
});

test("the first part of a batch that shared one sync is no base", () => {
  const model = new LatencyModel();
  model.observe(10, 500, 1000);
  model.observe(1000, 505);
  expect(model.amountWithin(500)).toBeLessThan(1000);
});

test("an amount is trusted only within reach of a measured one", () => {
  expect(modelOf([1, 0], [10, 0]).amountWithin(1000)).toBe(640);
});
