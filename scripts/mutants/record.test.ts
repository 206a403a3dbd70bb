import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { root } from "../tree.ts";
import { catalogue } from "./catalogue.ts";
import type { SimulatedMutant } from "./mutant.ts";
import type { Outcome } from "./outcome.ts";
import { formatRecord, parseRecord, recordPath } from "./record.ts";

const mutant = (id: string): SimulatedMutant => ({
  id,
  property: "ES",
  level: "core",
  explored: false,
  patches: [],
  why: "A vote leaves early.",
});
const mutants = [mutant("E1-early"), mutant("E1-rare"), mutant("E1-hidden"), mutant("E1-new")];

const caught: Outcome = { status: "caught", witness: "2", detail: "I7" };
const survived = (detail: string): Outcome => ({ status: "survived", witness: "", detail });
const outcomes = new Map([
  ["E1-early", caught],
  ["E1-rare", survived("the exhaustive search finds nothing")],
  ["E1-hidden", survived("no seed fails")],
]);

test("the record keeps the outcome of every mutant that was run, and of no other", () => {
  const text = formatRecord(mutants, new Map([...outcomes, ["E1-deleted", caught]]));
  expect(text).toContain("\nE1-early\tcaught\tI7\t2\n");
  expect(parseRecord(text)).toEqual(outcomes);
});

test("the record keeps a reason of several lines on one", () => {
  const broken = new Map([["E1-early", survived("it\n\thangs")]]);
  expect(parseRecord(formatRecord(mutants, broken)).get("E1-early")?.detail).toBe("it hangs");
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

test("the record agrees with the catalogue (REWRITE=1 updates it)", () => {
  const text = formatRecord(catalogue, recorded);
  if (process.env["REWRITE"] !== undefined) writeFileSync(join(root, recordPath), text);
  expect(read(recordPath)).toBe(text);
});
