import { readFileSync } from "node:fs";
import { at } from "@quorate/core";
import { expect } from "vitest";
import type { Bound } from "../src/explore/bound.ts";
import { runSearch, type Search, searches } from "./searches.ts";

const page = new URL("../../../docs/internals/models.md", import.meta.url);

/** The cells of the page's rows that begin with the number of a search, in the order of those numbers. */
export function documentedRows(): readonly (readonly string[])[] {
  const lines = readFileSync(page, "utf8").match(/^\| \d+ \|.*/gm) ?? [];
  const rows = lines.map((line) =>
    line
      .split("|")
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );
  return rows.toSorted((a, b) => Number(a[0]) - Number(b[0]));
}

/** What the page must say of a search, between its number and its count of states. */
export function cellsOf({ bound, options, reaches = [] }: Search): readonly string[] {
  const { nodes, terms, entries, crashes, duplicates, heartbeats, timeouts, reads = 0 } = bound;
  const limits = [nodes, terms, entries, crashes, duplicates, heartbeats, timeouts ?? reads];
  const held = options.raft?.holdMessages === true ? ", held" : "";
  return [
    ...limits.map((limit) => (limit === Infinity ? "any" : `${limit}`)),
    `${options.writesMax === 0 ? "instant" : "slow"}${held}`,
    ...(timeouts === undefined ? [] : [storyOf(bound), reaches.join(", ")]),
  ];
}

function storyOf({ nodes, founders = nodes, isLed, learners = [], changes = [] }: Bound): string {
  const verbs = { "add-learner": "add", "add-voter": "promote", remove: "remove" };
  const start = [
    isLed === true ? "led" : "new",
    ...(changes.length > 0 ? [`${founders} voting`] : []),
    ...learners.map((id) => `learner n${id}`),
  ];
  const steps = changes.map((change) =>
    change.map(({ kind, id }) => `${verbs[kind]} n${id}`).join(" and "),
  );
  return [start.join(", "), ...steps].join("; ");
}

/** Runs a search, which must be complete, reach its situations, and have as many states as the page says. */
export function expectAsDocumented(number: number): void {
  const { complete, states, situations } = runSearch(number);
  expect(complete, "whether the search is complete").toBe(true);
  for (const situation of at(searches, number - 1).reaches ?? []) {
    expect(situations?.get(situation) ?? 0, situation).toBeGreaterThan(0);
  }
  const documented = documentedRows()[number - 1]?.at(-1);
  expect(states.toLocaleString("en-US"), "the states in docs/internals/models.md").toBe(documented);
}
