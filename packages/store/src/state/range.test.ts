import { expect, test, vi } from "vitest";
import { DrivenMachine, put } from "../../test/driven-machine.ts";
import { TimeSlicer } from "../tree/work.ts";
import { findRange } from "./range.ts";
import { State } from "./state.ts";
import { plainKey } from "./version.ts";

test("findRange rests between the comparisons of long values", async () => {
  const state = new State();
  const value = new Uint8Array(64 * 1024);
  for (const key of "abcdefgh") state.overwrite(key, plainKey(key, value, 1));
  const slicer = new TimeSlicer(200, { defer: (work) => void setImmediate(work) });
  const rest = vi.spyOn(slicer, "rest");
  const found = await slicer.run(findRange(state, { key: "a", end: "z", sortBy: "value" }, slicer));
  expect(found.entries.map(({ key }) => key).join("")).toBe("abcdefgh");
  expect(rest.mock.calls.length).toBeGreaterThanOrEqual(7);
});

test.each([{}, { end: "z" }, { end: "z", count: "only" }] as const)(
  "findRange counts the way back through the versions of a key as effort: %j",
  (request) => {
    const { view } = new DrivenMachine(Array.from({ length: 1000 }, () => put("a")));
    const slicer = new TimeSlicer(20);
    Array.from(findRange(view, { ...request, key: "a", revision: 2 }, slicer));
    expect(slicer.spend(0)).toBe(true);
  },
);
