import { expect, test } from "vitest";
import { applyChange, type Change } from "./changes.ts";
import { type CatalogState, newCatalogState } from "./state.ts";

const [finish, abandon] = [
  { kind: "finish", group: 1 },
  { kind: "abandon", group: 1 },
] as const;

/** A restore of one group with the founders 1, 2 and 3, of which those in `ready` have their logs. */
function restoring(...ready: number[]): CatalogState {
  const state = newCatalogState();
  const changes: Change[] = [
    { kind: "restore", name: "a", count: 0, copies: 3, hosts: [], host: 1, token: 1, declined: [] },
    { kind: "place", group: 1, generation: 0, hosts: [1, 2, 3], leader: 1 },
    ...ready.map((node) => ({ kind: "ready", group: 1, node }) as const),
  ];
  for (const change of changes) applyChange(state, change);
  return state;
}

test("a restore finishes only once every founder has its log, and is then never abandoned", () => {
  const state = restoring(1, 2);
  expect(applyChange(state, finish)).toEqual([]);
  applyChange(state, { kind: "ready", group: 1, node: 3 });
  expect(applyChange(state, finish)).toEqual([1]);
  expect(applyChange(state, abandon)).toEqual([]);
  expect([...state.names.keys()]).toEqual(["a"]);
});

test("an abandoned restore frees its name, and is never finished", () => {
  const state = restoring(1, 2, 3);
  expect(applyChange(state, abandon)).toEqual([1]);
  expect(applyChange(state, finish)).toEqual([]);
  expect(state).toEqual({ ...newCatalogState(), nextId: 2 });
});

test("the founders of a restore are neither replaced nor moved", () => {
  const place: Change = { kind: "place", group: 1, generation: 1, hosts: [4], leader: 4 };
  expect(applyChange(restoring(), place)).toEqual([]);
  const move: Change = { kind: "move", group: 1, generation: 1, from: 3, host: 4 };
  expect(applyChange(restoring(1, 2), move)).toEqual([]);
});
