import { expect, test } from "vitest";
import { verdictOn } from "../stage.ts";
import { readTree } from "../tree.ts";
import { choiceOf } from "./choice.ts";
import { isWithin } from "./projects.ts";

const checks = ["types", "lint", "dead-code"].map((name) => ({
  name,
  run: async () => verdictOn([]),
}));

test("choiceOf takes every check and every test file that there is, unless told otherwise", () => {
  const { stages, paths } = choiceOf(checks, []);
  expect(stages).toEqual(checks);
  const tests = readTree().flatMap(({ path }) => (path.endsWith(".test.ts") ? [path] : []));
  expect(tests.filter((path) => !paths.some((folder) => isWithin(path, folder)))).toEqual([]);
  expect(choiceOf(checks, ["--only", "tests"])).toEqual({ stages: [], paths });
  expect(choiceOf(checks, ["--only", "types"])).toEqual({ stages: [checks[0]], paths: [] });
});

test("choiceOf takes packages and paths in them, without the checks of the whole", () => {
  const { stages, paths } = choiceOf(checks, ["wal", "server/src"]);
  expect(stages.map(({ name }) => name)).toEqual(["types", "lint"]);
  expect(paths).toEqual(["packages/wal", "packages/server/src"]);
});

test.each(["wall", "wal/nowhere", "--wal"])(
  "choiceOf refuses %s, and names the packages",
  (word) => {
    expect(() => choiceOf(checks, ["core", word])).toThrow(
      /is no package.*one of: bench, fuzz, core/s,
    );
  },
);
