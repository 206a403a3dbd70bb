import { bareTurnRequest } from "@quorate/store";
import { expect } from "vitest";
import { type Check, refused } from "./check.ts";

/** Single keys. */
export function keyCases(check: Check): void {
  check(
    "puts, gets and deletes, with revisions and conditions",
    ["put", "get", "delete"],
    async (store) => {
      const { revision } = await store.put("a", { n: 1 }, { ifAbsent: true });
      const first = { key: "a", value: { n: 1 }, revision, createRevision: revision, version: 1 };
      expect(await store.get("a", { consistency: "local", atLeast: revision })).toEqual(first);
      await refused(
        store.put("a", 2, { ifAbsent: true }),
        "precondition_failed",
        `"a" is at revision ${revision}, not absent`,
      );
      expect(await store.put("a", null, { ifRevision: revision, previous: true })).toEqual({
        revision: revision + 1,
        previous: first,
      });
      await refused(store.delete("a", { ifRevision: revision }), "precondition_failed");
      await store.put("ab", 1);
      expect(await store.delete("a", { previous: true })).toMatchObject({
        count: 1,
        previous: [{ value: null, version: 2 }],
      });
      expect(await store.get("a")).toBeUndefined();
      expect(await store.get("a", { revision })).toEqual(first);
      await refused(store.get("a", { revision: revision + 100 }), "future_revision");
    },
  );

  check("orders keys by their bytes, and returns each exactly", ["put", "list"], async (store) => {
    const keys = ["\0", "..", "a/%?#", "é", "\ufeffx", "\ufffd", "😀", Uint8Array.of(255)];
    await Promise.all(keys.map((key) => store.put(key, "ü\ud800")));
    const all = await store.list().toArray();
    expect(all.map(({ key, keyBytes }) => keyBytes ?? key)).toEqual(keys);
    for (const key of keys) expect((await store.get(key))?.value).toBe("ü\ud800");
  });

  check("answers a repeated write with its first result", ["put"], async (store) => {
    for (const ttlMs of [undefined, 600_000]) {
      const key = `é${ttlMs}`;
      const options = { idempotencyKey: key, ifAbsent: true, ttlMs };
      expect(await store.put(key, 1, options)).toEqual(await store.put(key, 1, options));
      await refused(store.put(key, 2, options), "idempotency_conflict");
    }
  });
}

/** `update`. */
export function updateCases(check: Check): void {
  check("makes 100 updates of one key in the order of their calls", ["update"], async (store) => {
    const numbers = Array.from({ length: 100 }, (_, at) => at + 1);
    const all = await Promise.all(numbers.map(() => store.update<number>("n", (n = 0) => n + 1)));
    expect(all.map(({ value }) => value)).toEqual(numbers);
    expect(all.at(-1)).toEqual(await store.get("n"));
  });

  check("lets an update wait until the turn of another has run out", ["update"], async (store) => {
    const startMs = performance.now();
    const { revision } = await store.raw.write(bareTurnRequest({ key: "n", id: 7, turnMs: 200 }));
    expect(await store.update("n", () => 1)).toMatchObject({ revision: revision + 1 });
    expect(performance.now() - startMs).toBeGreaterThan(190);
  });

  check(
    "updates again if somebody was faster, and not at all if the function throws",
    ["update"],
    async (store) => {
      const failed = store.update("n", () => Promise.reject(new RangeError("sold out")));
      const updated = store.update<number>("n", async (n = 0) => {
        if (n < 3) await store.put("n", n + 1);
        return n * 10;
      });
      await expect(failed).rejects.toThrow(RangeError);
      expect(await updated).toMatchObject({ value: 30, version: 4 });
    },
  );
}
