import { RaftNode, type Status } from "@quorate/core";
import { expect, test } from "vitest";
import type { Scene } from "../scene/scene.ts";
import { stretchesOf, windowOf } from "./log-layout.ts";

function statusWith(appliedIndex: number, index: number, more: Partial<Status> = {}): Status {
  const indexes = { appliedIndex, commitIndex: appliedIndex, persistedIndex: index };
  return { ...new RaftNode(1, []).status(), ...indexes, last: { term: 1, index }, ...more };
}

function sceneOf(...statuses: Status[]): Scene {
  const nodes = statuses.map((status, offset) => {
    return { id: offset + 1, presence: "up", status, terms: [], votes: [] } as const;
  });
  return { nodes, cuts: [], messages: [] };
}

test("windowOf shows single entries while it can, and always the node that is furthest behind", () => {
  expect(windowOf(sceneOf(statusWith(0, 0)))).toEqual({ first: 1, last: 12, hasCells: true });
  expect(windowOf(sceneOf(statusWith(990, 1000)))).toEqual({
    first: 977,
    last: 1000,
    hasCells: true,
  });
  const far = windowOf(sceneOf(statusWith(9e6, 9e6), statusWith(5e6, 5e6)));
  expect(far).toEqual({ first: 4e6 + 1, last: 9e6, hasCells: false });
});

test("stretchesOf cuts a log where its term or its state changes, and invents no term", () => {
  const status = statusWith(500, 900, { firstIndex: 101, persistedIndex: 800 });
  const terms = [
    { term: 2, first: 301, last: 600 },
    { term: 5, first: 601, last: 900 },
  ];
  const stretches = stretchesOf(status, terms, { first: 50, last: 1000, hasCells: false });
  expect(
    stretches.map(({ first, last, term, state }) => `${first}-${last} ${term} ${state}`),
  ).toEqual([
    "50-100 undefined snapshot",
    "101-300 undefined committed",
    "301-500 2 committed",
    "501-600 2 durable",
    "601-800 5 durable",
    "801-900 5 writing",
  ]);
});
