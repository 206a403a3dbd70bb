import { expect, test } from "vitest";
import { EffectOrder } from "./order.ts";

const unknown = /^leadership_lost: .* out of order/;

/** The commands in the places 1 and 3 have succeeded, at the indexes 10 and 30. */
function withGap(): EffectOrder {
  const order = new EffectOrder();
  order.confirm(1, 10);
  order.confirm(3, 30);
  return order;
}

test("a repeated command succeeds only at an index between those of its neighbours", () => {
  const order = withGap();
  order.onRepeat(3);
  expect([2, 3].map((place) => order.isPassed(place))).toEqual([true, false]);
  for (const index of [5, 35]) expect(() => order.confirm(2, index)).toThrow(unknown);
  order.confirm(2, 20);
});

test("commands that a network has reordered succeed, as long as none was repeated", () => {
  expect(() => withGap().confirm(2, 35)).not.toThrow();
});

test("a repeated command does not succeed once the successes behind it are forgotten", () => {
  const order = new EffectOrder();
  for (let place = 2; place < 5000; place++) order.confirm(place, place);
  order.onRepeat(5000);
  expect(() => order.confirm(1, 3000)).toThrow(unknown);
  order.confirm(5000, 5000);
});

test("the indexes of a former group contradict none of the next", () => {
  const order = withGap();
  order.onRepeat(4);
  order.forgetIndexes();
  expect(() => order.confirm(4, 2)).not.toThrow();
});
