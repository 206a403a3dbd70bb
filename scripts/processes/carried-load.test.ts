// @module-tag long
import { expect, onTestFinished, test, vi } from "vitest";
import { sampled } from "../suite/effort.ts";
import { carriedLoad } from "./carried-load.ts";

const cases = [
  { workMs: 1000, load: 100 },
  { workMs: 250, load: 400 },
  { workMs: 50, load: 800 },
  { workMs: 60_000, load: 30 },
];

test.for(sampled(cases, 1))(
  "a machine that takes $workMs ms for the work gets a load of $load",
  async ({ workMs, load }) => {
    const clock = vi.spyOn(performance, "now").mockReturnValue(0);
    onTestFinished(() => clock.mockRestore());
    const derived = carriedLoad({ min: 30, max: 800, speedForMax: 2 });
    clock.mockReturnValue(workMs);
    expect(await derived).toBe(load);
  },
);
