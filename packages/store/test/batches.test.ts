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

test("the rest of a command that ends early is proposed again, also with a time to live", async () => {
  const group = new Members(undefined, [1]);
  const client = (await group.start(1)).store.as({ user: "", since: 0 });
  await group.run(4000);
  const expiring = (key: string, bytes: number) =>
    client.write({ kind: "put", key, value: new Uint8Array(bytes), ttlMs: 60_000, previous: true });
  const keys = ["a", "b", "c", "d"];
  for (const key of keys) await group.done(expiring(key, 600_000));
  const written = await group.done(Promise.all(keys.map((key, place) => expiring(key, place))));
  expect(new Set(written.map(({ index }) => index)).size).toBeGreaterThan(1);
  const { entries } = await group.done(client.range(all));
  expect(entries.map(({ value }) => value.length)).toEqual([0, 1, 2, 3]);
});
