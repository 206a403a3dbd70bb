import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { steps } from "./steps.ts";
import { pages, tables } from "./tables.ts";

test("the tables take figures from every step, and from no other", () => {
  const places = Object.values(tables).flatMap(({ rows }) => rows.flatMap((row) => row.slice(1)));
  expect(new Set(places.map((place) => place.split("/")[0]))).toEqual(new Set(Object.keys(steps)));
});

test("the pages show each table once, and have no marker without a table", () => {
  const names = pages.flatMap((path) => {
    const text = readFileSync(new URL(`../../../${path}`, import.meta.url), "utf8");
    return text.match(/(?<=^<!-- bench:)\S+(?= -->$)/gm) ?? [];
  });
  expect(names.toSorted()).toEqual(["source", ...Object.keys(tables)].toSorted());
});
