import type { Replica } from "@quorate/runtime";
import { encodeUtf8 } from "@quorate/wire";
import { expect, test } from "vitest";
import { hashOf, shardsOf } from "./shards.ts";

/** The number of the shard that a key belongs to, among `count`. */
function numbered(count: number): (key: string | number | Uint8Array) => number {
  const replicas = Array.from({ length: count }, (_, id) => ({ id }) as Replica<unknown, unknown>);
  const shards = shardsOf(replicas);
  return (key) => shards.of(key).id;
}

// Stored data depends on these. They are from another implementation, and FORMAT.md has them too.
test.each([
  ["", 0x0000_0000, 0],
  ["a", 0x3c25_69b2, 50],
  ["42", 0xbc58_a436, 54],
  ["abc", 0xb3dd_93fa, 58],
  ["user", 0x9594_3d0d, 13],
  ["hello", 0x248b_fa47, 7],
  ["größe€😀", 0x31e7_ef7b, 59],
  ["The quick brown fox jumps over the lazy dog", 0x2e4f_f723, 35],
])("the key %j has the hash %i, and the shard %i of 64", (key, hash, shard) => {
  const bytes = encodeUtf8(key, Infinity);
  expect([hashOf(bytes), numbered(64)(key), numbered(64)(bytes)]).toEqual([hash, shard, shard]);
});

test("an integer stands for its digits, and other keys are refused", () => {
  const shardOf = numbered(1000);
  expect([42, -7, -0].map(shardOf)).toEqual(["42", "-7", "0"].map(shardOf));
  for (const key of [0.5, Number.NaN, 2 ** 53]) {
    expect(() => shardOf(key)).toThrow("invalid_argument");
  }
});

test.each([7, 64])("keys that count up in steps are spread evenly over %i shards", (count) => {
  const shardOf = numbered(count);
  const sizes = new Map<number, number>();
  for (let key = 0; key < 300 * count; key++) {
    const shard = shardOf(key * count);
    sizes.set(shard, (sizes.get(shard) ?? 0) + 1);
  }
  expect(sizes.size).toBe(count);
  expect(Math.max(...sizes.values())).toBeLessThan(360);
});
