import { expect, test } from "vitest";
import { catalogue } from "./catalogue.ts";
import { parseOptions } from "./options.ts";

function chosen(only: string): readonly string[] {
  return catalogue.filter(parseOptions(["--only", only]).isChosen).map(({ id }) => id);
}

test("parseOptions takes all mutants, two at a time, with control runs, if nothing is said", () => {
  const { isChosen, ...rest } = parseOptions([]);
  expect(catalogue.filter(isChosen)).toEqual(catalogue);
  expect(rest).toEqual({
    jobCount: 2,
    seedCountMax: 200,
    afterTest: false,
    write: false,
  });
});

test("parseOptions chooses mutants by row, by level and by the beginning of their name", () => {
  expect(chosen("E8")).toEqual(["E8-stale-votes-counted"]);
  // A row is not a prefix of another row's number.
  expect(chosen("E1")).toContain("E1-vote-before-durable");
  expect(chosen("E1")).not.toContain("E11-longer-log-wins");
  expect(chosen("R6,D3-")).toEqual([
    "R6-empty-append-not-compared",
    "D3-commit-behind-applied",
    "R6-notice-skips-prev",
  ]);
  expect(chosen("unit")).toContain("R22-impostor-overwrites-leader");
  expect(chosen("nothing")).toEqual([]);
});

test("--except chooses the mutants that --only leaves out", () => {
  const others = catalogue.filter(parseOptions(["--except", "platforms"]).isChosen);
  expect(chosen("platforms")).toContain("F4-younger-wins");
  expect(others.length + chosen("platforms").length).toBe(catalogue.length);
});

test("parseOptions refuses what makes no sense", () => {
  expect(() => parseOptions(["--jobs", "0"])).toThrow(TypeError);
  expect(() => parseOptions(["--seeds", "x"])).toThrow(TypeError);
  expect(() => parseOptions(["--what"])).toThrow(TypeError);
});

test("parseOptions takes a limit of seeds, and flags", () => {
  const options = parseOptions(["--seeds", "3", "--after-test", "--write"]);
  expect(options).toMatchObject({ seedCountMax: 3, afterTest: true, write: true });
});
