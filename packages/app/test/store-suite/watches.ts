import { expect } from "vitest";
import { type Check, refused, taken } from "./check.ts";

/** What watches report. */
export function watchCases(check: Check): void {
  check("watches from the moment of the call", ["watch"], async (store) => {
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

  check(
    "says that history is gone, and never skips it",
    ["compact", "limitHistory"],
    async (store) => {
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
    },
  );
}

/** How watches end. */
export function watchEndCases(check: Check): void {
  check(
    "ends a watch at break, at its signal, and with the store",
    ["watch", "asyncDispose"],
    async (store) => {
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
    },
  );

  check("lets a watch of compacted history begin, and fail alone", ["watch"], async (store) => {
    const { revision } = await store.put("a", 1);
    await store.compact((await store.put("a", 2)).revision);
    const [late, other] = [store.watch("a", { fromRevision: revision }), store.watch("a")];
    await late.ready;
    await refused(late.next(), "compacted", `before revision ${revision + 1} is gone`);
    await store.put("a", 3);
    expect(await taken(other, 1)).toMatchObject([{ value: 3 }]);
  });

  check(
    "keeps idle watches through compactions, while others come and go",
    ["watch"],
    async (store) => {
      const idle = [];
      for (let n = 0; n < 6; n++) {
        idle.push(store.watch("idle"));
        await store.compact((await store.put("busy", n)).revision);
        await store.compact((await store.put("busy", n)).revision);
      }
      await store.put("idle", 1);
      for (const watch of idle) expect(await taken(watch, 1)).toMatchObject([{ value: 1 }]);
    },
  );
}
