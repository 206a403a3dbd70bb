import { expect } from "vitest";
import { sized } from "../../../../scripts/suite/effort.ts";
import { type Check, refused } from "./check.ts";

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
    { ifAbsent: undefined },
    { ifRevision: "2" },
    { ifRevision: undefined },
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
    ["delete", "a", { ifRevision: undefined }],
    ["get", "a", { consistency: "strong" }],
    ["get", "a", null],
    ["get", "a", 5000],
    ["get", "a", { local: true }],
    ["update", "a", 1],
    ["update", "a", () => {}],
  ];
}

/** Mistakes. */
export function refusalCases(check: Check): void {
  check("refuses mistakes, and writes nothing", ["put"], async (store) => {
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

  check(
    "refuses a transaction that is too large, though each value fits",
    ["transaction"],
    async (store) => {
      const value = "x".repeat(2 ** 20);
      const puts = Array.from({ length: sized(5, 14) }, (_, at) => ({ put: `k${at}`, value }));
      await refused(store.transaction({ else: puts }), "too_large");
    },
  );

  check("waits in vain for a revision that is not reached", ["get"], async (store) => {
    const { revision } = await store.put("a", 1);
    await refused(
      store.get("a", { consistency: "local", atLeast: revision + 1000, timeoutMs: 50 }),
      "unavailable",
    );
  });

  check(
    "takes any bound on the staleness of a local read, and of no other",
    ["get"],
    async (store) => {
      await store.put("a", 1);
      for (const stalenessMsMax of [600_000.5, Infinity]) {
        expect((await store.get("a", { consistency: "local", stalenessMsMax }))?.value).toBe(1);
        await refused(store.get("a", { stalenessMsMax }), "invalid_argument");
      }
    },
  );
}
