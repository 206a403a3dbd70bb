import { expect, onTestFinished, test, vi } from "vitest";
import { Writer } from "../src/format/writer.ts";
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

test("a transaction that is too large is refused unencoded, and no large buffer is kept", async () => {
  const group = new Members(undefined, [1]);
  const { store } = await group.start(1);
  await group.done(store.write(put("a")));
  const value = "x".repeat(2 ** 20);
  const write = (count: number): Promise<unknown> =>
    store.write(
      when(
        [],
        Array.from({ length: count }, (_, number) => put(`${number}`, value)),
      ),
    );
  const raw = vi.spyOn(Writer.prototype, "raw");
  const lend = vi.spyOn(Writer.prototype, "lend");
  onTestFinished(() => void vi.restoreAllMocks());
  const refusal = { code: "too_large", outcome: "not-applied" };
  await expect(write(100)).rejects.toMatchObject(refusal);
  expect(raw.mock.calls.length).toBe(0);
  // Only its keys take this one beyond the limit.
  await expect(group.done(write(4))).rejects.toMatchObject(refusal);
  lend.mockClear();
  await group.done(store.write(put("b")));
  const [command] = lend.mock.results;
  expect(command?.type === "return" && command.value.buffer.byteLength).toBeLessThan(1000);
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
