import * as fc from "fast-check";
import { expect, test } from "vitest";
import { decodeUint64, encodeUint64 } from "./raftpb.ts";

test("encodeUint64 puts the highest byte first", () => {
  expect(encodeUint64(0x0102_0304_0506)).toEqual(Uint8Array.of(0, 0, 1, 2, 3, 4, 5, 6));
});

test("decodeUint64 reads what encodeUint64 made", async () => {
  await fc.assert(
    fc.property(fc.maxSafeNat(), (value) => {
      expect(decodeUint64(encodeUint64(value))).toBe(value);
    }),
  );
});

test("decodeUint64 finds no number in another length, or above 2^53 - 1", () => {
  expect(decodeUint64(new Uint8Array(7))).toBeUndefined();
  expect(decodeUint64(new Uint8Array(9))).toBeUndefined();
  expect(decodeUint64(Uint8Array.of(0, 0x20, 0, 0, 0, 0, 0, 0))).toBeUndefined();
  expect(decodeUint64(new Uint8Array(8).fill(0xff))).toBeUndefined();
});
