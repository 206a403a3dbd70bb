// @module-tag long
import { describe, expect, onTestFinished, test, TestRunner, vi } from "vitest";
import type * as effort from "./effort.ts";

/** The module reads the environment once, so it is loaded anew, under a name of its own. */
async function loadWith(long: string, thorough: string): Promise<typeof effort> {
  vi.stubEnv("LONG", long);
  vi.stubEnv("THOROUGH", thorough);
  const path = `./effort.ts?long=${long}&thorough=${thorough}`;
  try {
    return (await import(path)) as typeof effort;
  } finally {
    vi.unstubAllEnvs();
  }
}

const quick = await loadWith("0", "0");
const long = await loadWith("1", "0");
const thorough = await loadWith("0", "1");
const cases = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9];

test("sized chooses by the environment, and the long size where there is no thorough one", () => {
  expect([quick, long, thorough].map(({ sized }) => sized(1, 2, 3))).toEqual([1, 2, 3]);
  expect(thorough.sized(1, 2)).toBe(2);
});

test("sampled spreads its count over the cases, and gives all of them beyond the quick size", () => {
  expect(quick.sampled(cases, 1)).toEqual([0]);
  expect(quick.sampled(cases, 3)).toEqual([0, 4, 7]);
  expect(quick.sampled(cases, 11)).toEqual(cases);
  expect(quick.sampled([], 3)).toEqual([]);
  expect([long.sampled(cases, 1), thorough.sampled(cases, 1)]).toEqual([cases, cases]);
});

test("sampled gives all cases only at the thorough size, if it has a count for the long one", () => {
  const samples = [quick, long, thorough].map(({ sampled }) => sampled(cases, 1, 2));
  expect(samples).toEqual([[0], [0, 5], cases]);
});

test("sized refuses a file that would not run again at its long size", ({ task: { file } }) => {
  const tags = file.tags?.splice(0) ?? [];
  onTestFinished(() => void file.tags?.push(...tags));
  expect(() => quick.sized(1, 2)).toThrow(/effort\.test\.ts has tests with a long size: begin it/);
  expect(quick.sized(1, 1, 2)).toBe(1);
});

describe("longTest", () => {
  // These tests must not inherit the tag of the file.
  TestRunner.getCurrentSuite().suite?.tags?.splice(0);
  for (const [name, { longTest }] of Object.entries({ quick, long, thorough })) {
    longTest(`defines a test at the ${name} size`, () => expect(name).not.toBe("quick"));
    longTest.each([name])("defines a table at the %s size", (size) =>
      expect(size).not.toBe("quick"),
    );
  }

  test("tags its tests, and defines none at the quick size, not even a skipped one", ({ task }) => {
    expect(task.suite?.tasks.map(({ name }) => name)).toEqual([
      "defines a test at the long size",
      "defines a table at the long size",
      "defines a test at the thorough size",
      "defines a table at the thorough size",
      task.name,
    ]);
    expect(task.suite?.tasks.filter(({ tags }) => tags?.includes("long") !== true)).toEqual([task]);
  });
});
