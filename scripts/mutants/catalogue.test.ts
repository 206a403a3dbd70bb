import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { root } from "../tree.ts";
import { catalogue } from "./catalogue.ts";
import { rowsOf } from "./mutant.ts";
import { outcomeOf } from "./outcome.ts";
import { readSource, sourcePaths } from "./packages.ts";
import { patchedFiles } from "./patch.ts";
import { parseRecord, recordPath } from "./record.ts";
import { type NamedTest, rows } from "./rows.ts";
import { TestTitles } from "./test-titles.ts";
import { transpile } from "./transpile.ts";

const titlesByFile = new Map<string, TestTitles>();

function isDefined({ file, name }: NamedTest): boolean {
  const titles = titlesByFile.get(file) ?? new TestTitles(readSource(file));
  titlesByFile.set(file, titles);
  return titles.canSpell(name);
}

test("every mutant has an id of its own, which begins with its first row", () => {
  const ids = catalogue.map(({ id }) => id);
  expect(new Set(ids).size).toBe(ids.length);
  for (const id of ids) expect(id).toMatch(/^[A-Z]\d+-[a-z-]+$/);
});

test("every mutant patches sources that are simulated, each place once, and is still a program", () => {
  const sources = new Set(sourcePaths());
  for (const { id, patches } of catalogue) {
    expect(patches.length, id).toBeGreaterThan(0);
    for (const [path, text] of patchedFiles(patches, readSource)) {
      expect(sources, id).toContain(path);
      expect(text, id).not.toBe(readSource(path));
      expect(transpile(path, text), id).not.toBe("");
    }
  }
});

test("the tests that are to catch a mutant are there", () => {
  for (const mutant of catalogue) {
    if (mutant.level !== "unit") continue;
    expect(mutant.tests.length, mutant.id).toBeGreaterThan(0);
    for (const path of mutant.tests) expect(existsSync(join(root, path)), path).toBe(true);
  }
});

test("the test that the record has for a mutant is still defined in a file that the mutant names", () => {
  const outcomes = parseRecord(readSource(recordPath));
  const missing = catalogue.flatMap((mutant) => {
    const { witness: name } = outcomeOf(mutant, outcomes);
    if (mutant.level !== "unit" || name === "") return [];
    return mutant.tests.some((file) => isDefined({ file, name })) ? [] : `${mutant.id}: ${name}`;
  });
  expect(missing, "keep these tests, or name others and run `node scripts/mutants.ts`").toEqual([]);
});

test("the test that a row has in place of a mutant is still defined", () => {
  expect(rows.filter((row) => row.test !== undefined && !isDefined(row.test))).toEqual([]);
});

test("every row has a mutant or a test, and not both", () => {
  const expressed = new Set(catalogue.flatMap(rowsOf));
  for (const row of rows) expect(expressed.has(row.id), row.id).toBe(row.test === undefined);
  const known = new Set<string>(rows.map(({ id }) => id));
  expect([...expressed].filter((id) => !known.has(id))).toEqual([]);
});

test("the rows are numbered without gaps, letter by letter", () => {
  const counts = { E: 27, R: 27, D: 19, S: 10, M: 22, L: 18, K: 53, F: 49, H: 10 };
  const expected = Object.entries(counts).flatMap(([letter, count]) => {
    return Array.from({ length: count }, (_, offset) => `${letter}${offset + 1}`);
  });
  expect(rows.map(({ id }) => id)).toEqual(expected);
});
