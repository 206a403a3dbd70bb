import { RaftError } from "@quorate/core";
import { expect, test } from "vitest";
import { endOfKeys, type KeyRange, prefixRange } from "./keys.ts";
import type { Operation } from "./operations.ts";
import type { RawWriteOptions } from "./raw-store.ts";
import { writeSparingReserved } from "./sparing.ts";

/** What a store gets that refuses every write with `code`, each after 300 ms. */
async function sent(range: KeyRange, code: "busy" | "idempotency_conflict" = "busy") {
  const operation: Operation = { kind: "delete", ...range };
  const writes: { operation: Operation; timeoutMs: number | undefined }[] = [];
  const write = (given: Operation, { timeoutMs }: RawWriteOptions = {}): Promise<never> => {
    writes.push({ operation: given, timeoutMs });
    return Promise.reject(new RaftError(code, ""));
  };
  const clock = { now: () => 300 * writes.length };
  const writing = writeSparingReserved({ write }, operation, { timeoutMs: 1000 }, clock);
  expect(writes).toHaveLength(1);
  await expect(writing).rejects.toMatchObject({ code });
  return { operation, writes };
}

test.each<KeyRange>([
  { key: "_quorate/locks/a" },
  prefixRange("_quorate/"),
  prefixRange("_quorate/locks/"),
  { key: "", end: "_quorate/" },
  { key: "_quorate0", end: endOfKeys },
  { key: "z", end: "A" },
  { key: "_quorate/z", end: "A" },
])("a delete of %j is passed on as it is", async (range) => {
  const { operation, writes } = await sent(range);
  expect(writes).toHaveLength(1);
  expect(writes[0]?.operation).toBe(operation);
});

test.each<[KeyRange, ...string[]]>([
  [prefixRange(""), " _quorate/", `_quorate0 ${endOfKeys}`],
  [prefixRange("_quorate"), "_quorate _quorate/", "_quorate0 _quoratf"],
  [{ key: "A", end: "_quorate0" }, "A _quorate/"],
  [{ key: "A", end: "_quorate/\0" }, "A _quorate/"],
  [{ key: "_quorate/", end: "z" }, "_quorate0 z"],
  [{ key: "_quorate/locks/", end: "_quorate0\0" }, "_quorate0 _quorate0\0"],
])("a delete of %j is split", async (range, ...parts) => {
  const success = parts.map((part) => part.split(" ")).map(([key, end]) => ({ key, end }));
  expect((await sent(range)).writes).toMatchObject([{ operation: { success } }]);
});

test("after a conflict, the form of older versions is tried in the time that is left", async () => {
  const { operation, writes } = await sent(prefixRange(""), "idempotency_conflict");
  expect(writes.slice(1)).toEqual([{ operation, timeoutMs: 700 }]);
});
