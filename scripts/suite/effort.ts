import { test } from "vitest";

// How much a test does. `npm run test:all` runs every test file that imports this one, itself or through
// its helpers, with `LONG=1`. `THOROUGH=1` goes beyond that, and has no limit of time.
const isThorough = process.env["THOROUGH"] === "1";
const isLong = isThorough || process.env["LONG"] === "1";

/** The size of something: in `npm test`, in `npm run test:all`, and with `THOROUGH=1`. */
export function sized<Size>(quick: Size, long: Size, thorough: Size = long): Size {
  if (isThorough) return thorough;
  return isLong ? long : quick;
}

/** All `cases` in `npm run test:all`. In `npm test`, `count` of them, evenly spaced from the first on. */
export function sampled<Case>(cases: readonly Case[], count: number): readonly Case[] {
  if (isLong) return cases;
  return cases.filter((_, at) => (at * count) % cases.length < count);
}

/** Defines a test that only `npm run test:all` has. Another test of its subject stays in `npm test`. */
export function longTest(name: string, run: () => void | Promise<void>): void {
  if (isLong) test(name, run);
}
