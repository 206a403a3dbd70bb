import { existsSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test, TestRunner } from "vitest";
import { root } from "../tree.ts";
import { demandFault, demandTests, expectFailures } from "./expected-failures.ts";
import { knownFaults } from "./known-faults.ts";

const { file } = TestRunner.getCurrentSuite();
const fault = { file: file.name, failure: /^too slow/, cause: "The queue is too long." };
const names = ["passes if it fails as listed", "fails if it passes", "fails if it fails otherwise"];

expectFailures(
  file,
  names.map((name) => ({ ...fault, test: `a listed test > ${name}` })),
);

describe("a listed test", () => {
  test("passes if it fails as listed", () => expect.fail("too slow"));
  test.fails("fails if it passes", () => expect(fault.file).toBe(file.name));
  test.fails("fails if it fails otherwise", () => expect.fail("data is lost"));
});

test.fails("a test that is not listed still fails", () => expect.fail("too slow"));

test("a run that passes is told the cause, and what to do", () => {
  expect(() => demandFault(fault, [])).toThrow(/The queue is too long\. .* remove the entry/);
});

test("a second error is not excused by the listed one", () => {
  expect(() => demandFault(fault, ["too slow", "data is lost"])).toThrow(
    /another way .*: data is lost/,
  );
});

test("an entry must name a long test of its file", () => {
  expect(() => demandTests(file, [{ ...fault, test: "renamed" }])).toThrow('lists "renamed"');
});

test("the file of each listed test exists", () => {
  const paths = knownFaults.map((one) => one.file);
  expect(paths.filter((path) => !existsSync(join(root, path)))).toEqual([]);
});
