import { expect, test } from "vitest";
import { SeededRandom } from "../testing.ts";
import { rangeCountMax, recentRequestCountMax, SeenRequests } from "./seen-requests.ts";

/** Adds `count` ids from `first` on, and returns how many of them were new. */
function addAll(seen: SeenRequests, first: number, count: number, step = 1): number {
  let newCount = 0;
  for (let place = 0; place < count; place++) if (seen.add(first + place * step)) newCount++;
  return newCount;
}

const many = 2 * recentRequestCountMax;

test.for([1, 3, 50_000])("ids that are %i apart are new once, however many follow", (step) => {
  const seen = new SeenRequests();
  expect([addAll(seen, 7, many, step), addAll(seen, 7, many, step)]).toEqual([many, 0]);
});

test("a late request is taken until so many have overtaken it that it might be a repetition", () => {
  const seen = new SeenRequests();
  seen.add(1);
  addAll(seen, 4, recentRequestCountMax - 1);
  expect(seen.add(2)).toBe(true);
  seen.add(4 + recentRequestCountMax);
  expect(seen.add(3)).toBe(false);
});

test("a peer that restarts may begin above or below its earlier ids, which stay seen", () => {
  const seen = new SeenRequests();
  const firsts = [2 ** 40, 2 ** 30, 2 ** 50, 2 ** 45];
  expect(firsts.map((first) => addAll(seen, first, many))).toEqual([many, many, many, many]);
  expect(firsts.map((first) => addAll(seen, first, many))).toEqual([0, 0, 0, 0]);
});

test("the ranges of a limited number of runs are kept", () => {
  const seen = new SeenRequests();
  addAll(seen, 2 ** 30, rangeCountMax + 1, 2 ** 30);
  addAll(seen, 1, recentRequestCountMax);
  expect([seen.add(2 * 2 ** 30), seen.add(2 ** 30)]).toEqual([false, true]);
});

test("no id is new twice if those of several runs arrive in any order", () => {
  const [seen, random, taken] = [new SeenRequests(), new SeededRandom(1), new Set<number>()];
  let twiceCount = 0;
  for (let count = 0; count < 4 * many; count++) {
    const place = random.uint32() % 2 === 0 ? count : random.uint32() % (count + 100);
    const id = (random.uint32() % 3) * 2 ** 40 + place;
    if (!seen.add(id)) continue;
    if (taken.has(id)) twiceCount++;
    taken.add(id);
  }
  expect(twiceCount).toBe(0);
  expect(taken.size).toBeGreaterThan(many);
});
