import { inspect } from "node:util";
import { expect, expectTypeOf } from "vitest";
import { z } from "zod";
import { type Check, refused } from "./check.ts";

/** What mirrors show. */
export function mirrorCases(check: Check): void {
  check("mirrors a prefix, and shows each write that was awaited", ["mirror"], async (store) => {
    await store.put("flägs/theme", "dark");
    await store.put("other", 1);
    const flags = await store.mirror("flägs/");
    const heard: unknown[] = [];
    flags.onChange((keys) => heard.push([keys, Object.fromEntries(flags)]));
    expect([flags.get("theme"), flags.has("other"), flags.size]).toEqual(["dark", false, 1]);
    const { revision } = await store.as("text").put("flägs/größe", "2");
    expect([flags.get("größe"), flags.revision]).toEqual([2, revision]);
    await store.update("flägs/größe", (n = 0) => n + 1);
    expect(inspect(flags)).toBe("Map(2) { 'größe' => 3, 'theme' => 'dark' }");
    await store.put("flägs/größe", 3);
    // oxlint-disable-next-line unicorn/no-thenable -- not a function
    await store.transaction({ then: [{ delete: "flägs/theme" }, { put: "flägs/a", value: null }] });
    await store.delete({ prefix: "" });
    expect(heard).toEqual([
      [["größe"], { größe: 2, theme: "dark" }],
      [["größe"], { größe: 3, theme: "dark" }],
      [["theme", "a"], { größe: 3, a: null }],
      [["a", "größe"], {}],
    ]);
    await store.put("other", 2);
    const unchanged = await store.delete({ prefix: "" });
    expect([flags.revision, flags.isCurrent]).toEqual([unchanged.revision, true]);
    await store.increment("flägs/count");
    expect(flags.get("count")).toBe(1);
    flags.close();
    await store.put("flägs/late", 1);
    expect([flags.size, flags.isCurrent]).toEqual([1, false]);
  });

  check("mirrors through a schema, and shares no changes of values", ["mirror"], async (store) => {
    const users = store.as(z.object({ since: z.coerce.date(), tags: z.array(z.string()) }));
    const mirror = await users.mirror("users/");
    await users.put("users/1", { since: new Date(5), tags: ["a"] });
    const loop = mirror.keys();
    await users.put("users/0", { since: new Date(6), tags: [] });
    const user = mirror.get("1");
    expectTypeOf(user).toEqualTypeOf<{ since: Date; tags: string[] } | undefined>();
    expect(user).toEqual({ since: new Date(5), tags: ["a"] });
    expect(() => user?.tags.push("b")).toThrow(TypeError);
    expect([[...loop], [...mirror.keys()]]).toEqual([["1"], ["0", "1"]]);
  });

  check("refuses a mirror that is too large, or asked for wrongly", ["mirror"], async (store) => {
    const mirror = store.mirror.bind(store) as (...given: unknown[]) => Promise<unknown>;
    await store.put("a", "x".repeat(1000));
    await refused(store.mirror("a", { bytesMax: 1000 }), "too_large", "raise bytesMax");
    await refused(mirror({ prefix: "a" }), "invalid_argument", "takes a prefix");
    await refused(mirror("a", { limit: 1 }), "invalid_argument", "bytesMax");
    await refused(store.mirror("a", { signal: AbortSignal.abort() }), "aborted");
    const [open, opening] = [await store.mirror(""), store.mirror("")];
    await Promise.all([store.close(), refused(opening, "closed")]);
    expect([open.size, open.isCurrent]).toEqual([1, false]);
    await refused(store.mirror(""), "closed");
  });
}
