import { expect, expectTypeOf } from "vitest";
import { z } from "zod";
import { type Check, refused, taken } from "./check.ts";

/** Formats of values. */
export function valueCases(check: Check): void {
  check("shares no bytes with its callers", ["as"], async (store) => {
    const bytes = store.as("bytes");
    const value = Buffer.alloc(70_000, 200);
    const put = bytes.put("a", value);
    value.fill(0);
    await put;
    (await bytes.get("a"))?.value.fill(1);
    expect((await bytes.get("a"))?.value).toEqual(new Uint8Array(70_000).fill(200));
  });

  check("converts by a codec, and checks by a schema in both directions", ["as"], async (store) => {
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

  check(
    "lets a value that is not JSON fail only where it is used",
    ["as", "get"],
    async (store) => {
      const watch = store.watch();
      await store.as("text").put("a", "grüß");
      await refused(store.get("a"), "malformed", 'store.as("text")');
      expect((await store.as("text").get("a"))?.value).toBe("grüß");
      const { previous } = await store.put("a", 1, { previous: true });
      const [foreign, own] = await taken(watch, 2);
      expect(() => void previous?.value).toThrow("not JSON");
      expect(() => void foreign?.value).toThrow("not JSON");
      expect(own?.value).toBe(1);
    },
  );

  foreignValueCases(check);
}

function foreignValueCases(check: Check): void {
  const error = { code: "malformed", message: expect.stringMatching(/"a".*not JSON/) as unknown };

  check("marks a foreign value, so that loops can pass over it", ["list"], async (store) => {
    const watch = store.watch("", { previous: true });
    await store.as("text").put("a", "dark");
    await store.put("b", 1);
    const listed = await store.list().toArray();
    // oxlint-disable-next-line unicorn/no-thenable -- not a function
    const { results } = await store.transaction({ then: [{ list: "" }] });
    const { previous } = await store.delete({ prefix: "" }, { previous: true });
    const changes = await taken(watch, 4);
    const deleted = changes.slice(2).flatMap((change) => change.previous ?? []);
    for (const entries of [listed, results[0]?.entries, previous, changes.slice(0, 2), deleted]) {
      expect(entries?.map((entry): unknown => entry.error ?? entry.value)).toMatchObject([
        error,
        1,
      ]);
    }
    expect(listed[1]).not.toHaveProperty("error");
    expect(() => void listed[0]?.value).toThrow("look at `error` before `value`");
  });

  check("lists and watches members beside a foreign value", ["members"], async (store) => {
    await store.as("text").put("_quorate/members/api/a", "dark");
    await store.join("api", 1);
    const watched = store.members("api").watch()[Symbol.asyncIterator]();
    const first = await watched.next();
    for (const alive of [await store.members("api"), first.done === true ? [] : first.value]) {
      expect(alive.map((one): unknown => one.error?.code ?? one.value)).toEqual(["malformed", 1]);
      expect(() => void alive[0]?.value).toThrow("not JSON");
    }
    await watched.return?.();
  });
}
