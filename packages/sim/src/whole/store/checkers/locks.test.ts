import { expect, test } from "vitest";
import { checkLeftovers, type Holder, LockChecker } from "./locks.ts";

function holder(fence: number): Holder {
  return { fence, believes: () => true, isExempt: () => false };
}

test.each([1, 2])("LockChecker refuses one more than %i, unless one has an excuse", (holders) => {
  const check = new LockChecker(holders);
  const first = holder(1);
  for (const one of [first, holder(2)].slice(0, holders)) check.admitted(one);
  expect(() => check.admitted(holder(3))).toThrow("let in beside");
  first.isExempt = () => true;
  check.admitted(holder(3));
});

test.each([
  [1, 4],
  [1, 5],
  [2, 5],
])("LockChecker for %i refuses fence %i after 5", (holders, fence) => {
  const check = new LockChecker(holders);
  const first = holder(5);
  check.admitted(first);
  first.believes = () => false;
  expect(() => check.admitted(holder(fence))).toThrow("follows 5");
});

test("checkLeftovers refuses a key only if its lease is renewed", () => {
  const keys = [{ key: "k", lease: "a" }];
  checkLeftovers(keys, ["b"]);
  expect(() => checkLeftovers(keys, ["a"])).toThrow("k is left");
});
