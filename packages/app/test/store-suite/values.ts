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
}
