import { expect, test } from "vitest";
import { isLeaseId, LeaseIds } from "./lease-id.ts";

test("drawn ids ascend, and start again below those that the store gives", () => {
  const draws = [0x7eff_fffd, 9, 0xffff_ffff, 0];
  const ids = new LeaseIds({ uint32: () => draws.shift() ?? 0 });
  const drawn = [ids.next(), ids.next(), ids.next()];
  expect(drawn).toEqual(["7efffffe00000009", "7effffffffffffff", "0000000100000000"]);
  expect(drawn.every(isLeaseId)).toBe(true);
});
