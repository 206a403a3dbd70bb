import { expect, test } from "vitest";
import { type Holder, judgeLeftovers, LockJudge } from "./locks.ts";

function holder(fence: number): Holder {
  return { fence, believes: () => true, isExcused: () => false };
}

test.each([1, 2])("LockJudge refuses one more than %i, unless one has an excuse", (holders) => {
  const judge = new LockJudge(holders);
  const first = holder(1);
  for (const one of [first, holder(2)].slice(0, holders)) judge.admitted(one);
  expect(() => judge.admitted(holder(3))).toThrow("let in beside");
  first.isExcused = () => true;
  judge.admitted(holder(3));
});

test.each([
  [1, 4],
  [1, 5],
  [2, 5],
])("LockJudge for %i refuses fence %i after 5", (holders, fence) => {
  const judge = new LockJudge(holders);
  const first = holder(5);
  judge.admitted(first);
  first.believes = () => false;
  expect(() => judge.admitted(holder(fence))).toThrow("follows 5");
});

test("judgeLeftovers refuses a key only if its lease is renewed", () => {
  const keys = [{ key: "k", lease: "a" }];
  judgeLeftovers(keys, ["b"]);
  expect(() => judgeLeftovers(keys, ["a"])).toThrow("k is left");
});
