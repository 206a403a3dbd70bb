import { expect, test, vi } from "vitest";
import { Driven, put } from "../../test/driven.ts";
import { Pace } from "../tree/work.ts";
import { findRange } from "./range.ts";
import { State } from "./state.ts";
import { plainKey } from "./version.ts";

test("findRange rests between the comparisons of long values", async () => {
  const state = new State();
  const value = new Uint8Array(64 * 1024);
  for (const key of "abcdefgh") state.overwrite(key, plainKey(key, value, 1));
  const pace = new Pace(200, { defer: (work) => void setImmediate(work) });
  const rest = vi.spyOn(pace, "rest");
  const found = await pace.run(findRange(state, { key: "a", end: "z", sortBy: "value" }, pace));
  expect(found.entries.map(({ key }) => key).join("")).toBe("abcdefgh");
  expect(rest.mock.calls.length).toBeGreaterThanOrEqual(7);
});

test.each([{}, { end: "z" }, { end: "z", count: "only" }] as const)(
  "findRange counts the way back through the versions of a key as effort: %j",
  (request) => {
    const { view } = new Driven(Array.from({ length: 1000 }, () => put("a")));
    const pace = new Pace(20);
    Array.from(findRange(view, { ...request, key: "a", revision: 2 }, pace));
    expect(pace.spend(0)).toBe(true);
  },
);
