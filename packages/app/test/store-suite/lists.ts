import { expect } from "vitest";
import { sized } from "../../../../scripts/suite/effort.ts";
import { type Check, refused, taken } from "./check.ts";

/** Lists and counts. */
export function listCases(check: Check): void {
  check("selects keys to list, count and delete", ["list", "count", "delete"], async (store) => {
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

  check(
    "lists one revision, after which a watch misses nothing",
    ["list", "watch"],
    async (store) => {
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
    },
  );
}

/** Lists of several pages. */
export function longListCases(check: Check): void {
  check("lists one revision to a loop that rewrites and compacts it", ["list"], async (store) => {
    const text = store.as("text");
    const [value, count] = ["x".repeat(400_000), sized(5, 60)];
    for (let at = 0; at < count; at++) await text.put(`k/${at}`, value);
    let found = 0;
    for await (const entry of text.list("k/")) {
      if (entry.value === value) found += 1;
      await store.compact((await text.put(entry.key, "new")).revision);
    }
    expect(found).toBe(count);
  });

  check(
    "ends a list between its pages, at its signal and with the store",
    ["list", "close"],
    async (store) => {
      const text = store.as("text");
      for (const key of ["a", "b"]) await text.put(key, "x".repeat(2 ** 20));
      const abort = new AbortController();
      const aborted = text.list("", { signal: abort.signal })[Symbol.asyncIterator]();
      const closed = text.list()[Symbol.asyncIterator]();
      await Promise.all([aborted.next(), closed.next()]);
      abort.abort();
      await refused(aborted.next(), "aborted");
      await store.close();
      await refused(closed.next(), "closed");
    },
  );
}
