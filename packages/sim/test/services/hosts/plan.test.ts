import { expect, test } from "vitest";
import { drawHostsPlan, hostsPlanShape } from "./plan.ts";

test("a scenario can hold every plan that a seed draws", () => {
  for (let seed = 1; seed <= 100; seed++) {
    const plan = drawHostsPlan(seed);
    expect(hostsPlanShape()(JSON.parse(JSON.stringify(plan)), "the plan")).toEqual(plan);
  }
});
