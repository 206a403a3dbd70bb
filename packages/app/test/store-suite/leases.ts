import { expect } from "vitest";
import { type Check, refused } from "./check.ts";

/** Leases. */
export function leaseCases(check: Check): void {
  check("deletes the keys of a lease with it, also updated ones", ["lease"], async (store) => {
    const lease = await store.lease({ ttlMs: 600_000 });
    const signal = AbortSignal.any([lease.signal]);
    await store.put("a", 1, { lease });
    await store.update("a", () => 2);
    expect((await store.get("a"))?.lease).toBe(lease.id);
    await refused(store.put("a", 1, { ifAbsent: true, ttlMs: 600_000 }), "precondition_failed");
    expect(await store.raw.leases("", 10)).toEqual([lease.id]);
    expect(signal.aborted).toBe(false);
    await Promise.all([lease.revoke(), lease[Symbol.asyncDispose]()]);
    expect(signal.aborted).toBe(true);
    expect(await store.count()).toBe(0);
    await refused(store.put("a", 1, { lease: lease.id }), "lease_not_found");
  });

  check("sets the time to live of a key that exists", ["expire"], async (store) => {
    expect(await store.expire("a", 600_000)).toBe(false);
    await store.put("a", 1);
    const calls = Array.from({ length: 12 }, () => store.as("text").expire("a", 600_000));
    expect(await Promise.all(calls)).toEqual(calls.map(() => true));
    const { value, lease = "" } = (await store.get<number>("a")) ?? {};
    expect([value, (await store.raw.lease(lease))?.ttlMs]).toEqual([1, 600_000]);
    for (const ttlMs of [0, 1.5, Infinity, undefined as never]) {
      await refused(store.expire("a", ttlMs), "invalid_argument", "ttlMs must be");
    }
    await refused(store.expire("a", 1, { ifRevision: 1 } as never), "invalid_argument");
  });

  check("deletes a key after its time to live, and not before", ["put"], async (store) => {
    const watch = store.watch("a", { only: "delete" });
    await watch.ready;
    const start = performance.now();
    await store.put("a", 1, { ttlMs: 1000 });
    await watch.next();
    expect(performance.now() - start).toBeGreaterThanOrEqual(1000);
  });
}
