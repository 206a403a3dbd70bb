import { expect, test } from "vitest";
import { verdictOn } from "../stage.ts";
import { readTree } from "../tree.ts";
import { choiceOf } from "./choice.ts";
import { isWithin, testFolders } from "./projects.ts";

const checks = ["types", "lint", "dead-code"].map((name) => ({
  name,
  run: async () => verdictOn([]),
}));
const site = { name: "docs", run: async () => verdictOn([]) };

test("choiceOf takes every check and every test file that there is, unless told otherwise", () => {
  const { stages, quick: paths } = choiceOf(checks, [site], []);
  expect(stages).toEqual(checks);
  const tests = readTree().flatMap(({ path }) => (path.endsWith(".test.ts") ? [path] : []));
  expect(tests.filter((path) => !paths.some((folder) => isWithin(path, folder)))).toEqual([]);
  expect(choiceOf(checks, [site], ["--only", "tests"])).toEqual({
    stages: [],
    quick: paths,
    long: [],
  });
  expect(choiceOf(checks, [site], ["--only", "types"])).toEqual({
    stages: [checks[0]],
    quick: [],
    long: [],
  });
});

test("choiceOf takes packages and paths in them, without the checks of the whole", () => {
  const { stages, quick: paths } = choiceOf(checks, [site], ["wal", "server/src"]);
  expect(stages.map(({ name }) => name)).toEqual(["types", "lint"]);
  expect(paths).toEqual(["packages/wal", "packages/server/src"]);
});

test("choiceOf adds the long tests and checks for --all, and --after-test leaves only those", () => {
  const [quick, long] = [testFolders, testFolders];
  expect(choiceOf(checks, [site], []).long).toEqual([]);
  expect(choiceOf(checks, [site], ["--all"])).toEqual({ stages: [...checks, site], quick, long });
  expect(choiceOf(checks, [site], ["--all", "--after-test"])).toEqual({
    stages: [site],
    quick: [],
    long,
  });
  expect(choiceOf(checks, [site], ["--all", "wal"]).long).toEqual(["packages/wal"]);
  expect(() => choiceOf(checks, [site], ["--after-test"])).toThrow(RangeError);
});

test.each(["wall", "wal/nowhere", "--wal"])(
  "choiceOf refuses %s, and names the packages",
  (word) => {
    expect(() => choiceOf(checks, [site], ["core", word])).toThrow(
      /is no package.*one of: bench, conformance, fuzz, app/s,
    );
  },
);
