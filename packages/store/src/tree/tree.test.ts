// @module-tag long
import { at } from "@quorate/core";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { sized } from "../../../../scripts/suite/effort.ts";
import { type Measure, type Summary, Tree, type Walk } from "./tree.ts";

interface Item extends Summary {
  readonly key: string;
}

/** A tree, and what it should hold under each number. */
interface Pair {
  readonly tree: Tree<Item>;
  readonly model: (Item | undefined)[];
}

/** A prime, so that every stride reaches all keys; and more than two levels hold. */
const keyCount = 6007;
const keys = Array.from({ length: keyCount }, (_, number) => String(number).padStart(4, "0"));
const measure: Measure<Item> = { weightOf: (item) => item.weight, stampOf: (item) => item.stamp };
const place = fc.noBias(fc.nat(keyCount - 1));
const stride = fc.constantFrom(1, keyCount - 1, 2, 61, 2377);
const sweep = fc.record({
  which: fc.nat(),
  copies: fc.boolean(),
  deletes: fc.boolean(),
  start: place,
  stride,
  count: fc.oneof(fc.nat(70), place, fc.constant(keyCount)),
});

const weightOf = (items: Item[]): number => items.reduce((sum, item) => sum + item.weight, 0);
const stampsOf = (items: (Item | undefined)[]): string => items.map((item) => item?.stamp).join();
const walked = (tree: Tree<Item>, walk: Walk): Item[] => [...tree.walk(walk)].flat();

function full(step: number): Pair {
  const model = keys.map((key, stamp) => ({ key, stamp, weight: 1 }));
  const tree = new Tree(measure);
  for (let count = 0; count < keyCount; count++) tree.set(at(model, (count * step) % keyCount));
  return { tree, model };
}

function compare({ tree, model }: Pair, from: string, to: string): void {
  const all = model.filter((item) => item !== undefined);
  const some = all.filter(({ key }) => key >= from && key < to);
  expect(tree.weight).toBe(weightOf(all));
  expect(stampsOf(keys.map((key) => tree.get(key)))).toBe(stampsOf(model));
  expect(stampsOf(walked(tree, { from, to }))).toBe(stampsOf(some));
  expect(stampsOf(walked(tree, { from, to, descending: true }))).toBe(stampsOf(some.toReversed()));

  const stamp = some[some.length >> 1]?.stamp ?? 0;
  const newer = (items: Item[]): string => stampsOf(items.filter((item) => item.stamp > stamp));
  let skipped = 0;
  const skips = (part: Summary, isWithin: boolean): boolean => {
    if (!isWithin || part.stamp > stamp) return false;
    skipped += part.weight;
    return true;
  };
  const seen = walked(tree, { from, to, skips });
  expect(skipped + weightOf(seen)).toBe(weightOf(some));
  expect(newer(seen)).toBe(newer(some));
}

test("a Tree and its copies each hold what an array would, as they grow and shrink", async () => {
  const sweeps = fc.array(sweep, { minLength: 4, maxLength: 8 });
  const holds = fc.property(stride, sweeps, place, place, (first, steps, from, to) => {
    const pairs = [full(first)];
    let stamp = keyCount;
    for (const step of steps) {
      const { tree, model } = at(pairs, step.which % pairs.length);
      if (step.copies) pairs.push({ tree: tree.copy(), model: model.slice() });
      for (let count = 0; count < step.count; count++) {
        const number = (step.start + count * step.stride) % keyCount;
        const item = { key: at(keys, number), stamp: ++stamp, weight: stamp % 3 };
        model[number] = step.deletes ? undefined : item;
        if (count % 2 === 0) tree.get(item.key);
        if (step.deletes) tree.delete(item.key);
        else tree.set(item);
      }
    }
    for (const pair of pairs) {
      compare(pair, "", "z");
      compare(pair, at(keys, from), at(keys, to));
    }
  });
  await fc.assert(holds, { numRuns: sized(1, 8) });
});

test.for([1, 2, 61])(
  "deleteAll removes every %i. item of a range, and leaves copies alone",
  (step) => {
    for (const [first, end] of [
      [0, keyCount],
      [5, 4000],
    ] as const) {
      const { tree, model } = full(2377);
      const copy = tree.copy();
      const isGone = (number: number): boolean =>
        number >= first && number < end && number % step === 0;
      tree.deleteAll(
        model.filter((item, number): item is Item => item !== undefined && isGone(number)),
      );
      const left = model.map((item, number) => (isGone(number) ? undefined : item));
      compare({ tree, model: left }, "", "z");
      compare({ tree: copy, model }, "", "z");
    }
  },
);

test("set finds its place although the tree has changed since the key was read", () => {
  const { tree, model } = full(1);
  for (let number = 1; number < keyCount; number += 2) {
    const item = { key: at(keys, number), stamp: keyCount + number, weight: 2 };
    tree.get(item.key);
    tree.delete(at(keys, number - 1));
    tree.set(item);
    model.splice(number - 1, 2, undefined, item);
  }
  compare({ tree, model }, "", "z");
});

test("a walk meets each item once while they are replaced, and a copy keeps the old ones", () => {
  const { tree, model } = full(61);
  const copy = tree.copy();
  const replaced: Item[] = [];
  for (const some of tree.walk({ from: "", to: "z", skips: ({ weight }) => weight === 0 })) {
    for (const { key, stamp } of some) {
      const item = { key, stamp: stamp + keyCount, weight: 0 };
      replaced.push(item);
      tree.set(item);
    }
  }
  compare({ tree, model: replaced }, "", "z");
  compare({ tree: copy, model }, "", "z");
});
