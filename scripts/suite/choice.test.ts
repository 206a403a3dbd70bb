import { expect, test } from "vitest";
import { verdictOn } from "../stage.ts";
import { readTree } from "../tree.ts";
import { choiceOf } from "./choice.ts";
import { isWithin, testFolders } from "./projects.ts";

const stages = ["build", "types", "lint", "docs"].map((name) => ({
  name,
  run: async () => verdictOn([]),
}));
const compilers = stages.slice(0, 2);

test("every test file that there is lies in a folder that the suite runs", () => {
  const tests = readTree().flatMap(({ path }) => (path.endsWith(".test.ts") ? [path] : []));
  expect(tests.filter((path) => !testFolders.some((folder) => isWithin(path, folder)))).toEqual([]);
});

test.each([
  [[], compilers, testFolders],
  [["--only", "tests"], [], testFolders],
  [["--only", "lint"], stages.slice(2, 3), []],
  [["wal", "server/src"], compilers, ["packages/wal", "packages/server/src"]],
])("choiceOf takes the stages and tests for %j", (args, chosen, paths) => {
  expect(choiceOf(stages, args)).toEqual({ stages: chosen, paths });
});

test.each(["wall", "wal/nowhere", "--wal"])(
  "choiceOf refuses %s, and names the packages",
  (word) => {
    expect(() => choiceOf(stages, ["core", word])).toThrow(
      /is no package.*one of: bench, conformance, fuzz, app/s,
    );
  },
);
