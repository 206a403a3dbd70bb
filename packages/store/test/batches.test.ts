import { expect, test } from "vitest";
import { prefixRange } from "../src/model/keys.ts";
import type { Operation, RangeRequest } from "../src/model/operations.ts";
import { put, when } from "./driven-machine.ts";
import { Members } from "./members.ts";

const all = prefixRange("");

test.for<[string, RangeRequest[], number]>([
  ["the last of some keys, as for a lock", [{ ...all, limit: 1, keysOnly: true }], 1],
  ["one key without its value", [{ key: "a", keysOnly: true }], 1],
  ["a count", [{ ...all, count: "only" }], 1],
  ["a value", [{ key: "a" }], 3],
  ["any number of keys", [{ ...all, limit: 0, keysOnly: true }], 3],
  ["two keys", ["a", "b"].map((key) => ({ key, keysOnly: true })), 3],
])("writes that return %s share an entry if that is small", async ([, requests, entryCount]) => {
  const group = new Members(undefined, [1]);
  const { store } = await group.start(1);
  await group.done(store.write(put("a")));
  const reads = requests.map((request): Operation => ({ kind: "range", ...request }));
  const written = await group.done(
    Promise.all(["b", "c", "d"].map((key) => store.write(when([], [put(key), ...reads])))),
  );
  expect(new Set(written.map(({ index }) => index)).size).toBe(entryCount);
  expect(written.map(({ revision }) => revision)).toEqual([3, 4, 5]);
});
