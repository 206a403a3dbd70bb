import { prefixRange, type PutOperation, type RawStore } from "@quorate/store";
import { expect } from "vitest";
import { type Check, refused } from "./check.ts";

const [one, other] = ["0000000000000001", "0000000000000002"];
const put: PutOperation = { kind: "put", key: "\xff", value: "\x00\xfe" };

/** Keys in terms of bytes. */
export function rawKeyCases(check: Check): void {
  check(
    "writes and reads bytes, and recognizes a repetition",
    ["raw.write", "raw.range"],
    async ({ raw }) => {
      const idempotency = { kind: "once", key: "\x00" } as const;
      const written = await raw.write(put, { idempotency });
      const { revision, index } = written;
      expect(written).toEqual({ revision, index, isReplay: false, result: { kind: "put" } });
      expect(await raw.write(put, { idempotency })).toEqual({ ...written, isReplay: true });
      const numbers = { createRevision: revision, modRevision: revision, version: 1, index };
      expect(await raw.range({ key: put.key, count: "also" })).toEqual({
        entries: [{ key: put.key, value: put.value, lease: "", ...numbers }],
        more: false,
        count: 1,
        revision,
      });
      await refused(
        raw.write({ kind: "put", key: "b", value: "", keepValue: true }),
        "key_not_found",
      );
    },
  );

  check(
    "sorts, filters and limits more keys than a page has",
    ["raw.range", "raw.scan"],
    async ({ raw }) => {
      const keys = Array.from({ length: 1152 }, (_, at) => `k${1000 + at}`);
      for (let at = 0; at < keys.length; at += 128) {
        const success = keys
          .slice(at, at + 128)
          .map((key) => ({ ...put, key, value: `${9999 - Number(key.slice(1))}` }));
        await raw.write({ kind: "transaction", comparisons: [], success, failure: [] });
      }
      const all = prefixRange("k");
      for (const [request, expected, more] of [
        [{ sortBy: "value" }, keys.toReversed(), false],
        [{ limit: 1100, count: "also" }, keys.slice(0, 1100), true],
        [{ bytesMax: 9 * 1050, modRevisionMin: 1 }, keys.slice(0, 1050), true],
      ] as const) {
        const page = await raw.range({ ...all, ...request });
        expect(page.entries.map(({ key }) => key)).toEqual(expected);
        expect(page).toMatchObject({ more, count: "count" in request ? keys.length : undefined });
      }
      const scanned = [];
      for await (const { entries } of raw.scan({ ...all, descending: true, limit: 1100 })) {
        scanned.push(...entries.map(({ key }) => key));
      }
      expect(scanned).toEqual(keys.toReversed().slice(0, 1100));
    },
  );
}

/** Watches in terms of bytes. */
export function rawWatchCases(check: Check): void {
  check(
    "hands out batches to one reader, until it is closed",
    ["raw.watch", "raw.close"],
    async ({ raw }) => {
      const [watch, last] = [await raw.watch({ key: put.key }), await raw.watch({ key: "b" })];
      expect(await watch.next()).toEqual({
        changes: [],
        revision: watch.revision,
        isCurrent: true,
      });
      const next = watch.next();
      await refused(watch.next(), "invalid_argument", "one reader");
      const { revision } = await raw.write(put);
      expect(await next).toMatchObject({ changes: [{ kind: "put" }], revision, isCurrent: true });
      watch.close();
      expect(await watch.next()).toBeUndefined();
      await Promise.all([raw.close(), raw.close()]);
      await refused(last.next(), "closed");
      await refused(raw.watch({ key: "b" }), "closed");
    },
  );
}

/** Leases and history in terms of bytes. */
export function rawLeaseCases(check: Check): void {
  const calls = ["raw.grant", "raw.renew", "raw.lease", "raw.leases", "raw.revoke"] as const;
  check("grants, renews, shows and revokes leases", calls, async ({ raw }) => {
    for (const id of [other, one]) await raw.grant(id, 600_000);
    await refused(raw.grant(one, 1000), "lease_exists");
    await raw.write({ ...put, lease: one });
    expect(await raw.renew(one)).toBe(600_000);
    expect(await raw.lease(one, { keys: true })).toMatchObject({ ttlMs: 600_000, keys: [put.key] });
    expect((await raw.lease(one))?.keys).toEqual([]);
    expect([await raw.leases("", 1), await raw.leases(one, 5)]).toEqual([[one], [other]]);
    await raw.revoke(one);
    expect([await raw.renew(one), await raw.lease(one)]).toEqual([0, undefined]);
    await refused(raw.revoke(one), "lease_not_found");
  });

  check("compacts and limits the history", ["raw.compact", "raw.limitHistory"], async ({ raw }) => {
    await raw.write(put);
    const { revision } = await raw.write(put);
    expect(await raw.compact(revision)).toMatchObject({ revision, isReplay: false });
    await refused(raw.compact(revision - 1), "compacted");
    await refused(raw.compact(revision + 1), "future_revision");
    expect(await raw.limitHistory({ countMax: 0, bytesMax: 0 })).toMatchObject({ revision });
  });

  check("refuses wrong bytes and numbers in the same words", ["raw.range"], async ({ raw }) => {
    for (const [call, words] of wrongCalls(raw)) await refused(call(), "invalid_argument", words);
    await refused(raw.range({ key: "k".repeat(20_000) }), "too_large", "a key has 20000 bytes");
  });
}

function wrongCalls(raw: RawStore): readonly (readonly [() => Promise<unknown>, string])[] {
  const wide = "one character per byte";
  return [
    [() => raw.range({ key: "€" }), wide],
    [() => raw.range({ key: "a", limit: -1 }), "limit must be an integer"],
    [() => raw.range({ key: "a" }, { atLeast: 0.5 }), "atLeast must be an integer"],
    [() => raw.scan({ key: "", end: "€" })[Symbol.asyncIterator]().next(), wide],
    [() => raw.write({ ...put, value: "€" }), wide],
    [() => raw.write({ kind: "swap" } as never), "the kind of an operation"],
    [() => raw.watch({ key: "" }), "must not be empty"],
    [() => raw.watch({ key: "a", from: -1 }), "from must be an integer"],
    [() => raw.watch({ key: "a", only: "both" as never }), "only must be one of"],
    [() => raw.compact(0.5), "revision must be an integer"],
    [() => raw.limitHistory(undefined as never), "countMax must be an integer"],
    [() => raw.grant(one, 0), "ttlMs must be an integer from 1"],
    [() => raw.renew("1"), 'hexadecimal digits: got "1"'],
    [() => raw.leases("", 0), "limit must be an integer"],
  ];
}
