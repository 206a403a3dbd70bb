import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { root } from "../tree.ts";
import { catalogue } from "./catalogue.ts";
import type { SimulatedMutant } from "./mutant.ts";
import type { Outcome } from "./outcome.ts";
import { pageOf, pagePath } from "./page.ts";
import { formatRecord, parseRecord, recordPath } from "./record.ts";
import { subjects } from "./rows.ts";

const mutant = (id: string): SimulatedMutant => ({
  id,
  property: "ES",
  level: "core",
  explored: false,
  patches: [],
  why: "A vote leaves early.",
});
const mutants = [mutant("E1-early"), mutant("E1-rare"), mutant("E1-hidden"), mutant("E1-new")];

const caught: Outcome = { status: "caught", witness: "2", detail: "I7", statistics: "3 (≤ 3)" };
const survived = (detail: string): Outcome => ({
  status: "survived",
  witness: "",
  detail,
  statistics: "",
});
const outcomes = new Map([
  ["E1-early", caught],
  ["E1-rare", survived("found from 1 of 5 starts")],
  ["E1-hidden", survived("no seed fails")],
]);

test("the record keeps the outcome of every mutant that was run, and of no other", () => {
  const text = formatRecord(mutants, new Map([...outcomes, ["E1-deleted", caught]]));
  expect(text).toContain("\nE1-early\tcaught\t3 (≤ 3)\tI7\t2\n");
  expect(parseRecord(text)).toEqual(outcomes);
});

test("the record keeps a reason of several lines on one", () => {
  const broken = new Map([["E1-early", survived("it\n\thangs")]]);
  expect(parseRecord(formatRecord(mutants, broken)).get("E1-early")?.detail).toBe("it hangs");
});

test("pageOf counts what was caught, and names what survived or was not run", () => {
  const rows = [
    { id: "E1", bug: "a vote leaves early" },
    { id: "E2", bug: "a term is old", test: { file: "term.test.ts", name: "terms grow" } },
  ] as const;
  const page = pageOf([{ name: "elections", rows }], mutants, outcomes);
  expect(page).toContain("4 mutants: 1 caught, 2 survived, 1 unproven.");
  expect(page).toContain("| elections | 2 | 1 | 2 | 1 |");
  expect(page).toContain("[invariant](invariants.md) | 1 |");
  expect(page).toMatch(/`E1-rare`: A vote leaves early\.\s+.* from 1 of 5 starts/);
  expect(page).toMatch(/`E1-hidden`: .*\s+Outcome: survived \(no seed fails\)/);
  expect(page).toContain("- elections: `E1-new`");
});

const read = (path: string): string => readFileSync(join(root, path), "utf8");
const recorded = parseRecord(read(recordPath));

test("a mutant that has moved between the simulator and named tests has been run again", () => {
  const outdated = catalogue.filter(({ id, level }) => {
    const { status, detail } = recorded.get(id) ?? {};
    return status === "caught" && (detail === "test") !== (level === "unit");
  });
  expect(outdated.map(({ id }) => id)).toEqual([]);
});

test("the record and the page agree with the catalogue (REWRITE=1 updates them)", () => {
  for (const [path, text] of [
    [recordPath, formatRecord(catalogue, recorded)],
    [pagePath, pageOf(subjects, catalogue, recorded)],
  ] as const) {
    if (process.env["REWRITE"] !== undefined) writeFileSync(join(root, path), text);
    expect(read(path)).toBe(text);
  }
});
