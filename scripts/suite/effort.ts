import { test, type TestAPI, type TestFunction, type TestOptions, TestRunner } from "vitest";

// How much a test does. `npm run test:all` sets `LONG=1`. `THOROUGH=1` goes beyond that, and has no limit of
// time.
const isThorough = process.env["THOROUGH"] === "1";
/** Whether this run has the long tests. */
export const isLong: boolean = isThorough || process.env["LONG"] === "1";

/**
 * The size of something: in `npm test`, in `npm run test:all`, and with `THOROUGH=1`. Throws unless the test
 * file has the tag `long`, without which `test:all` would never run the long size.
 */
export function sized<Size>(quick: Size, long: Size, thorough: Size = long): Size {
  const { name, tags = [] } = TestRunner.getCurrentSuite().file;
  if (quick !== long && !tags.includes("long")) {
    throw new Error(`${name} has tests with a long size: begin it with "// @module-tag long"`);
  }
  if (isThorough) return thorough;
  return isLong ? long : quick;
}

/**
 * Some of `cases`, evenly spaced from the first on: `quickCount` in `npm test`, `longCount` in
 * `npm run test:all`, and all with `THOROUGH=1`.
 */
export function sampled<Case>(
  cases: readonly Case[],
  quickCount: number,
  longCount: number = cases.length,
): readonly Case[] {
  const count = sized(quickCount, longCount, cases.length);
  return cases.filter((_, at) => (at * count) % cases.length < count);
}

type Definer = ((name: string, run: TestFunction) => void) & Pick<TestAPI, "each" | "for">;

type Define = (name: string, options: TestOptions, run: never) => void;

function onlyLong(define: Define) {
  return (name: string, ...rest: [run: never] | [options: TestOptions, run: never]): void => {
    const [options, run] = rest.length === 1 ? [{}, ...rest] : rest;
    if (isLong) define(name, { ...options, tags: ["long"] }, run);
  };
}

/**
 * Defines a test that only `npm run test:all` has, because it costs a quarter of a second of processor time
 * or more. Another test of its subject stays in `npm test`.
 */
// oxlint-disable-next-line typescript/no-unsafe-type-assertion -- Vitest's overloads type the cases.
export const longTest = Object.assign(onlyLong(test), {
  each: (cases: readonly unknown[]) => onlyLong(test.each(cases)),
  for: (cases: readonly unknown[]) => onlyLong(test.for(cases)),
}) as Definer;
