import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { root } from "../tree.ts";
import { catalogue } from "./catalogue.ts";
import { rowsOf } from "./mutant.ts";
import { readSource, sourcePaths } from "./packages.ts";
import { patchedFiles } from "./patch.ts";
import { subjects } from "./rows.ts";
import { transpile } from "./transpile.ts";

const rows = subjects.flatMap((subject) => subject.rows);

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

test("every row has a mutant or a reason why not, and not both", () => {
  const expressed = new Set(catalogue.flatMap(rowsOf));
  for (const { id, absence } of rows) expect(expressed.has(id), id).toBe(absence === undefined);
  const known = new Set<string>(rows.map(({ id }) => id));
  expect([...expressed].filter((id) => !known.has(id))).toEqual([]);
});

test("the rows are numbered without gaps, letter by letter", () => {
  const counts = { E: 27, R: 27, D: 18, S: 10, M: 22, L: 18, K: 53, F: 49, H: 8 };
  const expected = Object.entries(counts).flatMap(([letter, count]) => {
    return Array.from({ length: count }, (_, offset) => `${letter}${offset + 1}`);
  });
  expect(rows.map(({ id }) => id)).toEqual(expected);
});
