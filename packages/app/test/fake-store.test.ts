import { inspect } from "node:util";
import { openStore, RaftError, type Store } from "quorate";
import { fakeStore } from "quorate/testing";
import { expect, onTestFinished, test, vi } from "vitest";

async function realStore(): Promise<Store> {
  const store = await openStore({ inMemory: true, callTimeoutMs: 600_000 });
  onTestFinished(() => store.close());
  return store;
}

test("a fake has the given methods, and every other one says that it is missing", async () => {
  const entry = { revision: 1, createRevision: 1, version: 1, lease: undefined };
  const store: Store = fakeStore({
    increment: (_, by = 1) => Promise.resolve(41 + by),
    get: (key) =>
      Promise.resolve({ ...entry, key: String(key), keyBytes: new Uint8Array(), value: "dark" }),
  });
  expect(await store.increment("visits")).toBe(42);
  expect((await store.as("text").get("theme"))?.value).toBe("dark");
  expect(() => store.put("key", 1)).toThrow(/^invalid_argument: this fake store has no put: give/);
  expect(() => store.raw).toThrow("this fake store has no raw");
  expect(inspect({ ...store })).toContain("increment");
  await expect(store.close()).resolves.toBeUndefined();
});

test("a fake has every method of a real store", async () => {
  const view = (await realStore()).as("json");
  const names = [view, Reflect.getPrototypeOf(view) ?? {}]
    .flatMap((owner) => Reflect.ownKeys(owner))
    .filter((name) => typeof Reflect.get(view, name) === "function");
  expect(names).toContain("forgetJob");
  const fake = fakeStore();
  expect(names.filter((name) => typeof Reflect.get(fake, name) !== "function")).toEqual([]);
});

test("a fake passes the rest on to a real store, also in its views", async () => {
  const real = await realStore();
  await real.put("key", "stored");
  const down = new RaftError("unavailable", "the test says so");
  const store = fakeStore({ put: () => Promise.reject(down) }, real);
  await expect(store.put("key", 1)).rejects.toBe(down);
  await expect(store.as("text").put("key", "1")).rejects.toBe(down);
  expect((await store.get("key"))?.value).toBe("stored");
  expect((await store.as("text").get("key"))?.value).toBe('"stored"');
  expect(store.raw).toBe(real.raw);
  await store.close();
  await expect(real.get("key")).rejects.toMatchObject({ code: "closed" });
});

test("the methods of a fake may be those of a class, or spies", async () => {
  class Counting {
    #count = 0;
    increment(): Promise<number> {
      return Promise.resolve(++this.#count);
    }
  }
  const store = fakeStore(new Counting());
  expect([await store.increment("a"), await store.increment("a")]).toEqual([1, 2]);
  const close = vi.spyOn(store, "close");
  {
    await using used = store;
    vi.spyOn(used, "count").mockResolvedValue(7);
    expect(await used.count()).toBe(7);
  }
  expect(close).toHaveBeenCalledOnce();
});

test("fakeStore refuses what are no methods, and the promise of a store", () => {
  const untyped = fakeStore as (...given: unknown[]) => Store;
  expect(() => untyped(null)).toThrow("takes an object with methods");
  expect(() => untyped({ count: 3 })).toThrow("the count of a fake store must be a function");
  expect(() => untyped({}, Promise.resolve(fakeStore()))).toThrow("not its promise");
});
