import type { Store, StoreStep } from "@quorate/coordinate";
import { prefixRange } from "@quorate/store";
import { expect } from "vitest";
import { type Check, refused } from "./check.ts";

const own = "_quorate/test";
const everything = { prefix: "" };
/** The keys next to Quorate's own on both sides, and two further away. */
const others = ["A", "_quorate.", "_quorate0", "z"];

async function fill(store: Store): Promise<void> {
  // oxlint-disable-next-line unicorn/no-thenable -- not a function
  await store.transaction({ then: [own, ...others].map((put) => ({ put, value: 1 })) });
}

async function keysOf(store: Store): Promise<string[]> {
  return (await store.list().toArray()).map(({ key }) => key);
}

/** Deletes of ranges that include the keys under `_quorate/`. */
export function ownKeyCases(check: Check): void {
  check("keeps a lock when all keys are deleted", ["delete", "lock"], async (store) => {
    const options = { ttlMs: 600_000 };
    await store.lock("a", options);
    await fill(store);
    const before = await store.put("z", 2);
    const { revision, count, previous } = await store.delete(everything, { previous: true });
    expect(await store.tryLock("a", options)).toBeUndefined();
    expect([revision, count]).toEqual([before.revision + 1, 4]);
    expect(previous.map(({ key }) => key)).toEqual(others);
  });

  check("spares its own keys in nested transactions", ["transaction"], async (store) => {
    await fill(store);
    const inner = {
      if: [{ key: "A", exists: false }],
      else: [{ delete: { prefix: "_" }, previous: true }, { count: "" }],
    };
    const { results } = await store.transaction({
      // oxlint-disable-next-line unicorn/no-thenable -- not a function
      then: [{ delete: { to: "_quorate/z" } }, inner, { delete: everything }, { get: own }],
    });
    expect(results).toMatchObject([
      { count: 2, entries: [] },
      { succeeded: false, results: [{ count: 1, entries: [{ key: "_quorate0" }] }, { count: 2 }] },
      { count: 1 },
      { entries: [{ key: own }] },
    ]);
  });

  check("deletes its own keys by their prefix, or by a raw call", ["raw.write"], async (store) => {
    await fill(store);
    await store.delete({ prefix: "_quorate/" });
    expect(await keysOf(store)).toEqual(others);
    await fill(store);
    await store.raw.write({ kind: "delete", ...prefixRange("") });
    expect(await keysOf(store)).toEqual([]);
  });

  check("counts a delete around its own keys as two steps", ["transaction"], async (store) => {
    await fill(store);
    const deleteAfter = (length: number) => {
      const gets: StoreStep[] = Array.from({ length }, () => ({ get: "A" }));
      // oxlint-disable-next-line unicorn/no-thenable -- not a function
      return store.transaction({ then: [...gets, { delete: everything }] });
    };
    await refused(deleteAfter(127), "invalid_argument", "counts as two");
    await refused(deleteAfter(128), "invalid_argument", "what is left");
    expect((await deleteAfter(126)).results).toHaveLength(127);
    expect(await keysOf(store)).toEqual([own]);
  });

  repeatedDeleteCases(check);
}

function repeatedDeleteCases(check: Check): void {
  check("deletes all keys once under one idempotency key", ["delete"], async (store) => {
    const options = { idempotencyKey: "clear" };
    await fill(store);
    const first = await store.delete(everything, options);
    await fill(store);
    expect([first.count, await store.delete(everything, options)]).toEqual([4, first]);
    await refused(store.delete({ prefix: "_" }, options), "idempotency_conflict");
    expect(await keysOf(store)).toHaveLength(5);
  });

  check("recognizes a delete of all keys that 0.9.0 has made", ["delete"], async (store) => {
    await fill(store);
    const { revision } = await store.raw.write(
      { kind: "delete", ...prefixRange("") },
      { idempotency: { kind: "once", key: "clear" } },
    );
    await fill(store);
    const repeated = await store.delete(everything, { idempotencyKey: "clear" });
    expect(repeated).toEqual({ revision, count: 5, previous: [] });
    expect(await keysOf(store)).toHaveLength(5);
  });
}
