import type { Store } from "@quorate/coordinate";
import type { Watch } from "@quorate/store";
import { describe, expect, expectTypeOf, onTestFinished, test } from "vitest";
import { z } from "zod";

/** Opens an empty store. The suite closes it. */
type Open = () => Promise<Store>;

/** The next `count` events of a watch, which stays open. */
export async function taken<Event>(watch: Watch<Event>, count: number): Promise<Event[]> {
  const events = [];
  while (events.length < count) {
    const next = await watch.next();
    if (next.done === true) break;
    events.push(next.value);
  }
  return events;
}

async function refused(call: Promise<unknown>, code: string, words = ""): Promise<void> {
  await expect(call).rejects.toMatchObject({ code, outcome: "not-applied" });
  await expect(call).rejects.toThrow(words === "" ? code : words);
}

/** Registers what every `Store` must do, whether it is a member or a client. */
export function storeSuite(name: string, openEmpty: Open): void {
  const open: Open = async () => {
    const store = await openEmpty();
    onTestFinished(() => store.close());
    return store;
  };
  describe(`the store of ${name}`, () => {
    for (const cases of [
      keyCases,
      valueCases,
      refusalCases,
      updateCases,
      listCases,
      transactionCases,
      watchCases,
      watchEndCases,
      leaseCases,
    ]) {
      cases(open);
    }
  });
}

function keyCases(open: Open): void {
  test("puts, gets and deletes, with revisions and conditions", async () => {
    const store = await open();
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
  });

  test("orders keys by their bytes, and returns each exactly", async () => {
    const store = await open();
    const keys = ["\0", "..", "a/%?#", "é", "\ufeffx", "\ufffd", "😀", Uint8Array.of(255)];
    await Promise.all(keys.map((key) => store.put(key, "ü\ud800")));
    const all = await store.list().toArray();
    expect(all.map(({ key, keyBytes }) => keyBytes ?? key)).toEqual(keys);
    for (const key of keys) expect((await store.get(key))?.value).toBe("ü\ud800");
  });

  test("answers a repeated write with its first result", async () => {
    const store = await open();
    for (const ttlMs of [undefined, 600_000]) {
      const key = `é${ttlMs}`;
      const options = { idempotencyKey: key, ifAbsent: true, ttlMs };
      expect(await store.put(key, 1, options)).toEqual(await store.put(key, 1, options));
      await refused(store.put(key, 2, options), "idempotency_conflict");
    }
  });
}

function valueCases(open: Open): void {
  test("shares no bytes with its callers", async () => {
    const bytes = (await open()).as("bytes");
    const value = Buffer.alloc(70_000, 200);
    const put = bytes.put("a", value);
    value.fill(0);
    await put;
    (await bytes.get("a"))?.value.fill(1);
    expect((await bytes.get("a"))?.value).toEqual(new Uint8Array(70_000).fill(200));
  });

  test("converts by a codec, and checks by a schema in both directions", async () => {
    const store = await open();
    const big = store.as({
      encode: (n: bigint) => String(n),
      decode: (bytes) => BigInt(Buffer.from(bytes).toString()),
    });
    expect((await big.update("big", (n = 1n) => n << 70n)).value).toBe(2n ** 70n);
    const users = store.as(z.object({ age: z.int(), since: z.coerce.date() }));
    await users.put("u", { age: 3, since: new Date(5) });
    const user = (await users.get("u"))?.value;
    expectTypeOf(user).toEqualTypeOf<{ age: number; since: Date } | undefined>();
    expect(user).toEqual({ age: 3, since: new Date(5) });
    await refused(users.put("u", { age: 0.5, since: new Date(5) }), "invalid_argument", "age: ");
    await refused(users.get("big"), "malformed", '"big"');
    await refused(store.as(z.date()).put("d", new Date()), "invalid_argument");
  });

  test("lets a value that is not JSON fail only where it is used", async () => {
    const store = await open();
    const watch = store.watch();
    await store.as("text").put("a", "grüß");
    await refused(store.get("a"), "malformed", 'store.as("text")');
    expect((await store.as("text").get("a"))?.value).toBe("grüß");
    const { previous } = await store.put("a", 1, { previous: true });
    const [foreign, own] = await taken(watch, 2);
    expect(() => void previous?.value).toThrow("not JSON");
    expect(() => void foreign?.value).toThrow("not JSON");
    expect(own?.value).toBe(1);
  });
}

function wrongCalls(): (readonly [
  "put" | "get" | "delete" | "update" | "transaction",
  ...unknown[],
])[] {
  const values = [
    undefined,
    Number.NaN,
    1n,
    { n: 1n },
    new Map(),
    new Date(),
    Buffer.of(1),
    () => {},
    Promise.resolve(),
  ];
  const options = [
    5000,
    null,
    { ttl: 1 },
    { ttlMs: 0 },
    { ifAbsent: 1 },
    { ifRevision: "2" },
    { lease: {} },
    { idempotencyKey: "" },
    { timeoutMs: -1 },
  ];
  const selections = [
    undefined,
    null,
    "",
    {},
    [],
    { prefix: undefined },
    { from: "", end: "b" },
    { key: "a", prefix: "" },
  ];
  const conditions = [
    { key: "a" },
    { key: "a", revision: undefined },
    { key: "a", version: 1, is: "==" },
  ];
  return [
    ...values.map((value) => ["put", "a", value] as const),
    ...options.map((wrong) => ["put", "a", 1, wrong] as const),
    ...["", 1, "\ud800"].map((key) => ["put", key, 1] as const),
    ...selections.map((keys) => ["delete", keys] as const),
    ...conditions.map((condition) => ["transaction", { if: [condition] }] as const),
    ...[undefined, { if: {} }, { else: [{ set: "a" }] }].map(
      (wrong) => ["transaction", wrong] as const,
    ),
    ["get", "a", { consistency: "strong" }],
    ["get", "a", null],
    ["get", "a", 5000],
    ["get", "a", { local: true }],
    ["update", "a", 1],
    ["update", "a", () => {}],
  ];
}

function refusalCases(open: Open): void {
  test("refuses mistakes, and writes nothing", async () => {
    const store = await open();
    const { revision } = await store.put("a", 1);
    for (const [at, [method, ...args]] of wrongCalls().entries()) {
      await expect(Reflect.apply(store[method], store, args), `call ${at}`).rejects.toMatchObject({
        code: "invalid_argument",
      });
    }
    await refused(store.put("a", "x".repeat(1.5 * 2 ** 20)), "too_large");
    const signal = AbortSignal.abort();
    await refused(store.put("a", 2, { signal }), "aborted");
    await refused(store.get("a", { signal, consistency: "local" }), "aborted");
    await refused(store.list("", { signal }).toArray(), "aborted");
    await refused(store.watch("", { signal }).next(), "aborted");
    expect(await store.put("a", 1)).toEqual({ revision: revision + 1 });
  });
}

function updateCases(open: Open): void {
  test("makes 100 updates of one key in the order of their calls", async () => {
    const store = await open();
    const numbers = Array.from({ length: 100 }, (_, at) => at + 1);
    const all = await Promise.all(numbers.map(() => store.update<number>("n", (n = 0) => n + 1)));
    expect(all.map(({ value }) => value)).toEqual(numbers);
    expect(all.at(-1)).toEqual(await store.get("n"));
  });

  test("updates again if somebody was faster, and not at all if the function throws", async () => {
    const store = await open();
    const failed = store.update("n", () => Promise.reject(new RangeError("sold out")));
    const updated = store.update<number>("n", async (n = 0) => {
      if (n < 3) await store.put("n", n + 1);
      return n * 10;
    });
    await expect(failed).rejects.toThrow(RangeError);
    expect(await updated).toMatchObject({ value: 30, version: 4 });
  });
}

function listCases(open: Open): void {
  test("selects keys to list, count and delete", async () => {
    const store = await open();
    await Promise.all(["a", "b/1", "b/2", "b0"].map((key) => store.as("text").put(key, key)));
    const last = store.list("b/", { descending: true, limit: 1, keysOnly: true });
    expect(await last.toArray()).toMatchObject([{ key: "b/2", value: undefined }]);
    const counts = ["", "b/", { key: "b" }, { to: "b/1" }, { from: "b/1" }].map((keys) =>
      store.count(keys),
    );
    expect(await Promise.all(counts)).toEqual([4, 2, 0, 1, 3]);
    expect((await store.delete({ from: "a", to: "b/2" })).count).toBe(2);
    expect((await store.delete({ prefix: "" })).count).toBe(2);
  });

  test("lists one revision, after which a watch misses nothing", async () => {
    const store = await open();
    for (let part = 0; part < 12; part++) {
      await store.transaction({
        // oxlint-disable-next-line unicorn/no-thenable -- not a function
        then: Array.from({ length: 100 }, (_, at) => ({ put: `k/${part}/${at}`, value: at })),
      });
    }
    const listing = store.list("k/");
    expect(() => listing.revision).toThrow("until it is read");
    const keys = [];
    for await (const { key } of listing) if (keys.push(key) === 1) await store.put("k/z", 0);
    expect(keys).toHaveLength(1200);
    expect(await listing.toArray()).toHaveLength(1200);
    const watch = store.watch("k/", { afterRevision: listing.revision, upToDate: true });
    expect(await taken(watch, 2)).toMatchObject([
      { key: "k/z" },
      { kind: "up-to-date", revision: listing.revision + 1 },
    ]);
  });
}

function transactionCases(open: Open): void {
  test("runs one branch of a transaction at one revision", async () => {
    const store = await open();
    const { revision } = await store.put("a", { n: 1 });
    const move = (): Promise<unknown> =>
      store.transaction({
        if: [
          { key: "a", value: { n: 1 } },
          { key: "a", revision },
          { key: "a", createRevision: revision },
          { key: "a", is: "<", version: 2 },
          { key: "a", lease: null },
          { prefix: "b", exists: false },
        ],
        // oxlint-disable-next-line unicorn/no-thenable -- not a function
        then: [
          { delete: "a", previous: true },
          // oxlint-disable-next-line unicorn/no-thenable -- not a function
          { if: [{ key: "a", exists: true }], then: [{ put: "b1", value: 2 }] },
          { get: "b1" },
        ],
        else: [{ list: "b" }, { count: "" }, { get: "a" }],
      });
    expect(await move()).toMatchObject({
      succeeded: true,
      revision: revision + 1,
      results: [
        { count: 1, entries: [{ key: "a" }] },
        { succeeded: true, results: [{ count: 1 }] },
        { entries: [{ value: 2 }] },
      ],
    });
    expect(await move()).toMatchObject({
      succeeded: false,
      revision: revision + 1,
      results: [{ entries: [{ key: "b1" }] }, { count: 1, entries: [] }, { count: 0 }],
    });
  });
}

function watchCases(open: Open): void {
  test("watches from the moment of the call", async () => {
    const store = await open();
    const { revision } = await store.put("a/1", 0);
    const all = store.watch("a/", { previous: true });
    const deletes = store.watch({ key: "a/2" }, { only: "delete" });
    await store.put("a/2", 1);
    await store.put("b", 1);
    await store.delete({ prefix: "a/" });
    expect(await taken(all, 2)).toMatchObject([
      { kind: "put", key: "a/2", value: 1 },
      { kind: "delete", key: "a/1", previous: { value: 0 } },
    ]);
    expect(all.revision).toBe(revision + 2);
    await all.next();
    expect(all.revision).toBe(revision + 3);
    expect(await taken(deletes, 1)).toEqual([
      { kind: "delete", key: "a/2", revision: revision + 3 },
    ]);
    expect(await taken(store.watch("c", { upToDate: true }), 1)).toEqual([
      { kind: "up-to-date", revision: revision + 3 },
    ]);
  });

  test("says that history is gone, and never skips it", async () => {
    const store = await open();
    const { revision } = await store.put("a", 1);
    await store.put("a", 2);
    await store.compact(revision + 1);
    store.watch("never read", { fromRevision: revision });
    await expect(store.watch("a", { fromRevision: revision }).next()).rejects.toMatchObject({
      code: "compacted",
      compactedRevision: revision + 1,
    });
    await store.limitHistory({ countMax: 2, bytesMax: 1_000_000 });
    for (let n = 0; n < 8; n++) await store.put("a", n);
    await refused(store.get("a", { revision: revision + 1 }), "compacted");
  });
}

function watchEndCases(open: Open): void {
  test("ends a watch at break, at its signal, and with the store", async () => {
    const store = await open();
    const controller = new AbortController();
    const [left, aborted, last] = [
      store.watch("a"),
      store.watch("b", { signal: controller.signal }),
      store.watch("b"),
    ];
    await store.put("a", 1);
    for await (const { key } of left) if (key === "a") break;
    expect((await left.next()).done).toBe(true);
    const [first, second] = [aborted.next(), last.next()];
    controller.abort();
    await refused(first, "aborted");
    await store[Symbol.asyncDispose]();
    expect((await second).done).toBe(true);
    await refused(store.put("a", 1), "closed");
    await refused(store.get("a", { consistency: "local" }), "closed");
    expect(() => store.watch()).toThrow("closed");
  });
}

function leaseCases(open: Open): void {
  test("deletes the keys of a lease with it, also updated ones", async () => {
    const store = await open();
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

  test("deletes a key after its time to live, and not before", async () => {
    const store = await open();
    const watch = store.watch("a", { only: "delete" });
    await watch.ready;
    const start = performance.now();
    await store.put("a", 1, { ttlMs: 1000 });
    await watch.next();
    expect(performance.now() - start).toBeGreaterThanOrEqual(1000);
  });
}
