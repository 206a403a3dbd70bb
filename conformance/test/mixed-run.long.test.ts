import { expect, test } from "vitest";
import { runMixed } from "../src/mixed/mixed-run.ts";

test("runMixed finds that nodes of one kind agree, and repeats itself", async () => {
  const seeds = [1, 2, 3, 4, 5];
  const runs = await Promise.all(seeds.map((seed) => runMixed(seed, undefined)));
  for (const { appliedCount, changeCount, readCount } of runs) {
    expect(appliedCount).toBeGreaterThan(20);
    expect(changeCount + readCount).toBeGreaterThan(0);
  }
  expect(runs.some(({ directAnswerCount }) => directAnswerCount > 0)).toBe(true);
  const events: string[][] = [[], []];
  for (const list of events) await runMixed(1, undefined, (line) => list.push(line));
  expect(events[0]).toEqual(events[1]);
});
