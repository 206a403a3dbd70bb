import { expect, test } from "vitest";
import { isLeaseId, LeaseIds, numberedLeaseId } from "./lease-id.ts";

test("drawn ids ascend, and start again below those that the store gives", () => {
  const draws = [0x7eff_fffd, 9, 0xffff_ffff, 0];
  const ids = new LeaseIds({ uint32: () => draws.shift() ?? 0 });
  const drawn = [ids.next(), ids.next(), ids.next()];
  expect(drawn).toEqual(["7efffffe00000009", "7effffffffffffff", "0000000100000000"]);
  expect(drawn.every(isLeaseId)).toBe(true);
});

test("a numbered id keeps no digit of the one that was made before it", () => {
  const numbers = [1, 2 ** 28 - 1, 2 ** 28, 2 ** 28 + 1, Number.MAX_SAFE_INTEGER, 2 ** 40, 7];
  const ids = numbers.map((number) => `7f${number.toString(16).padStart(14, "0")}`);
  expect(numbers.map(numberedLeaseId)).toEqual(ids);
});
