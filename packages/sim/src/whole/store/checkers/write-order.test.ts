import { expect, test } from "vitest";
import { WriteOrderChecker } from "./write-order.ts";

const at = (index: number, revision: number) => ({ index, revision, isReplay: false });

test.for([
  { what: "at an earlier index", second: at(4, 7) },
  { what: "earlier in the same entry", second: at(5, 6) },
])("a later write that takes effect $what is found, whichever ends first", ({ second }) => {
  for (const isSecondFirst of [false, true]) {
    const [checker, member] = [new WriteOrderChecker(), {}];
    const [endFirst, endSecond] = [checker.called(member, "a"), checker.called(member, "b")];
    const ends = [() => endFirst(at(5, 7)), () => endSecond(second)];
    const endBoth = () => (isSecondFirst ? ends.toReversed() : ends).map((end) => end());
    expect(endBoth).toThrow(/b takes effect at \d, before the earlier call a at 5/);
  }
});

test("the writes of different members have no order", () => {
  const checker = new WriteOrderChecker();
  checker.called({}, "a")(at(5, 7));
  expect(() => checker.called({}, "b")(at(4, 6))).not.toThrow();
});
