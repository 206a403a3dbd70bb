import { expect } from "vitest";
import { type Check, refused } from "./check.ts";

const hour = 3_600_000;

/** Counters and rate limits. */
export function counterCases(check: Check): void {
  check("counts each increment once", ["increment"], async (store) => {
    const sums = await Promise.all(Array.from({ length: 50 }, () => store.increment("n")));
    expect(sums.toSorted((a, b) => a - b)).toEqual(sums.map((_, at) => at + 1));
    const once = { idempotencyKey: "refund", ttlMs: hour };
    expect([await store.increment("n", -60, once), await store.increment("n", -60, once)]).toEqual([
      -10, -10,
    ]);
    const { value, version, lease } = (await store.get<number>("n")) ?? {};
    expect([value, version, typeof lease]).toEqual([-10, 51, "string"]);
    await store.increment("n", 1, { ttlMs: 1 });
    expect(await store.get("n")).toMatchObject({ value: -9, lease });
  });

  check("counts only integers", ["increment"], async (store) => {
    const text = store.as("text");
    for (const value of ["dark", '"1"', "1.5", "01", "", "9007199254740992"]) {
      await text.put("n", value);
      await refused(store.increment("n"), "malformed", '"n" holds no integer');
    }
    await text.put("n", "9007199254740990\r\n");
    expect(await store.increment("n")).toBe(Number.MAX_SAFE_INTEGER);
    await refused(store.increment("n"), "too_large");
    await refused(store.increment("n", 0.5), "invalid_argument", "safe integer");
    await refused(store.increment("n", { ttlMs: 5 } as never), "invalid_argument", "then options");
  });

  check("adds nothing above a maximum", ["raw.increment"], async ({ raw }) => {
    const { revision } = await raw.increment({ key: "\xff", by: 2, max: 2 });
    expect(await raw.increment({ key: "\xff", by: 1, max: 2, ttlMs: hour })).toMatchObject({
      revision,
      result: { succeeded: false, value: 2, lease: "", isNewLease: false },
    });
  });

  check("limits a rate, and says how long to wait", ["rateLimit"], async (store) => {
    const take = (cost = 1) => store.rateLimit("hits", { limit: 3, windowMs: hour, cost });
    expect(await take(2)).toMatchObject({ allowed: true, count: 2, remaining: 1, retryAfterMs: 0 });
    const { retryAfterMs, ...refusal } = await take(2);
    expect(refusal).toEqual({ allowed: false, count: 4, remaining: 1, resetMs: retryAfterMs });
    expect(Math.ceil(retryAfterMs / (hour / 2))).toBe(2);
    expect([(await take()).allowed, (await take()).allowed]).toEqual([true, false]);
    await store.delete("hits");
    expect(await take()).toMatchObject({ allowed: true, remaining: 2 });
    await refused(take(4), "invalid_argument", "above the limit");
    await refused(store.rateLimit("hits", { limit: 3 } as never), "invalid_argument", "windowMs");
    await store.put("hits", 3);
    await refused(take(), "malformed", "never expires");
  });

  toleranceCases(check);
}

function toleranceCases(check: Check): void {
  check("limits a rate with a tolerance", ["rateLimit"], async (store) => {
    const take = (more = {}) =>
      store.rateLimit("hits", { limit: 30, windowMs: hour, tolerance: 0.5, ...more });
    let allowed = 0;
    for (let count = 0; count < 60; count++) if ((await take()).allowed) allowed += 1;
    expect(allowed).toBeGreaterThanOrEqual(30);
    expect(allowed).toBeLessThanOrEqual(45);
    await store.delete("hits");
    expect(await take()).toMatchObject({ allowed: true, remaining: 29 });
    for (const tolerance of [-0.1, 10, NaN, "0.1", null]) {
      await refused(
        take({ tolerance }),
        "invalid_argument",
        "tolerance must be a fraction from 0 to 1",
      );
    }
    await refused(take({ signal: AbortSignal.abort() }), "aborted");
    await store.put("hits", "text");
    await refused(take(), "malformed");
  });
}
