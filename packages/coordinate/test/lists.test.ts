// @module-tag long
import type { Operation } from "@quorate/store";
import { expect, test } from "vitest";
import { sampled } from "../../../scripts/suite/effort.ts";
import type { Store } from "../src/facade/store.ts";
import type { LockStatus } from "../src/locks/status.ts";
import { forever, world } from "./job-world.ts";

async function watched() {
  const made = await world();
  const call = async <T>(promise: Promise<T>): Promise<T> => {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => (isSettled = true));
    await made.members.until(() => isSettled);
    return promise;
  };
  const putAll = async (store: Store, keys: readonly string[]): Promise<void> => {
    for (let offset = 0; offset < keys.length; offset += 128) {
      const success = keys
        .slice(offset, offset + 128)
        .map((key): Operation => ({ kind: "put", key: `_quorate/locks/${key}`, value: "dark" }));
      await call(store.raw.write({ kind: "transaction", comparisons: [], success, failure: [] }));
    }
  };
  return { ...made, made, call, putAll };
}

test("a lock shows its holders and waiters, and since when a former waiter holds it", async () => {
  const { open, call, until } = await watched();
  const [one, other, { store }] = [open().store, open().store, open()];
  await until(1);
  const held = await call(one.lock("a/%2F"));
  await until(2);
  const waiting = other.lock("a/%2F");
  await until(5);
  const { fence, key } = held;
  expect((await call(store.locks())).items).toMatchObject([
    {
      name: "a/%2F",
      holders: [{ process: "p0", since: 1000, fence, key }],
      waiters: [{ process: "p1", since: 2000 }],
      holderCount: 1,
      waiterCount: 1,
    },
  ]);
  await call(held.release());
  const next = await call(waiting);
  await until(6);
  expect((await call(store.locks({ name: "a/%2F" }))).items).toMatchObject([
    { holders: [{ process: "p1", since: 5000, fence: next.fence }], waiters: [] },
  ]);
  expect(next.signal.aborted).toBe(false);
  await call(next.release());
  expect(await call(store.locks())).toEqual({ items: [], more: false, cursor: undefined });
});

test("semaphores, leaders, presence and leases are listed", async () => {
  const { made, open, call, until } = await watched();
  const all = [open(), open(), open()] as const;
  const [{ store }, , last] = all;
  for (const [place, one] of all.entries()) {
    void one.store.lock("uploads", { holders: 2 });
    void one.store.lead("mailer", forever, { priority: 2 - place });
    await call(one.store.join("api", place === 1 ? "x".repeat(2000) : { place }));
    await until(place + 1);
  }
  expect((await call(store.locks())).items).toMatchObject([{ holderCount: 2, waiterCount: 1 }]);
  expect((await call(store.leaders())).items).toMatchObject([
    { name: "mailer", holders: [{ process: "p0", priority: 2 }], waiterCount: 2 },
  ]);
  last.clock.kill();
  made.hasProof = true;
  expect((await call(store.presence())).items).toMatchObject([
    {
      name: "api",
      memberCount: 2,
      members: [
        { process: "p0", value: { place: 0 } },
        { process: "p1", since: 1000, value: undefined },
      ],
    },
  ]);
  const { items } = await call(store.leases());
  expect(items.map(({ ttlMs }) => ttlMs).toSorted((a, b) => a - b)).toEqual([
    5000, 5000, 5000, 10_000, 10_000, 10_000,
  ]);
  const first = await call(store.leases({ limit: 4 }));
  const second = await call(store.leases({ cursor: first.cursor }));
  expect([first.more, second.more]).toEqual([true, false]);
  expect([...first.items, ...second.items].map(({ id }) => id)).toEqual(items.map(({ id }) => id));
  const id = items[2]?.id ?? "";
  for (const options of [{ name: id }, { prefix: id }, { prefix: id.slice(0, 15) }]) {
    expect((await call(store.leases(options))).items).toMatchObject([{ id }]);
  }
});

test.for(sampled([1, 7, 1000], 1))(
  "pages of %i have each lock once, whatever else is there",
  async (limit) => {
    const { open, call, putAll } = await watched();
    const { store } = open();
    const sizes = { a: 1, "a-": 3, b: 1100, c: 1, d: 30, e: 2, f: 2, g: 1, h: 1, z: 50 };
    const keys = Object.entries(sizes).flatMap(([name, size]) =>
      Array.from({ length: size }, (_, place) => `${name}/${size - place}`),
    );
    await putAll(store, [
      ...keys,
      "",
      "/",
      ...Array.from({ length: 400 }, (_, place) => `c${place}`),
    ]);
    const found: LockStatus[] = [];
    let cursor: string | undefined;
    do {
      const page = await call(store.locks({ limit, cursor }));
      expect(page.items.length).toBeLessThanOrEqual(limit);
      expect(page.more).toBe(page.cursor !== undefined);
      found.push(...page.items);
      ({ cursor } = page);
    } while (cursor !== undefined);
    expect(found).toHaveLength(10);
    expect(Object.fromEntries(found.map((one) => [one.name, one.waiterCount + 1]))).toEqual(sizes);
    expect(Math.max(...found.map(({ waiters }) => waiters.length))).toBe(20);
    expect(found[0]?.holders).toMatchObject([{ process: undefined, since: undefined, lease: "" }]);
    const names = async (options: object) =>
      (await call(store.locks(options))).items.map(({ name }) => name);
    expect([await names({ prefix: "a" }), await names({ name: "a" })]).toEqual([
      ["a-", "a"],
      ["a"],
    ]);
  },
);

test.for([
  { limit: 0 },
  { limit: 1001 },
  { cursor: "x" },
  { name: "a", prefix: "a" },
  { after: "a" },
])("a list refuses %j", async (options) => {
  const { store } = (await world()).open();
  await expect(store.locks(options)).rejects.toMatchObject({ code: "invalid_argument" });
});
