import { Progress } from "@quorate/scripts/progress";
import { expect, test, vi } from "vitest";
import { inSteps, measureInOrder } from "./progress.ts";

test("the steps of a measurement count as parts of it, after the measurements before", async () => {
  vi.spyOn(process.stderr, "write").mockReturnValue(true);
  const advanceTo = vi.spyOn(Progress.prototype, "advanceTo");
  const results = await measureInOrder([
    async () => ["a"],
    async () => [...inSteps(["b", "c"], 0.25, 0.75)],
  ]);
  expect(results).toEqual([["a"], ["b", "c"]]);
  expect([...inSteps(["outside of a measurement"])]).toHaveLength(1);
  expect(advanceTo.mock.calls.flat()).toEqual([1, 1.5, 1.75, 2]);
});
