// @module-tag long
import { at } from "@quorate/core";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { sized } from "../../../../scripts/suite/effort.ts";
import { type Ranged, RangeIndex } from "./range-index.ts";

const keyOf = (number: number): string => String(number).padStart(4, "0");
const serialsOf = (items: Ranged[]): string =>
  Int32Array.from(items, ({ serial }) => serial)
    .toSorted()
    .join();

const step = fc.record({
  kind: fc.constantFrom("add", "add", "add", "add again", "delete", "find"),
  from: fc.nat(500),
  width: fc.oneof(fc.integer({ min: -1, max: 3 }), fc.nat(100)),
  which: fc.nat(),
});

test("a RangeIndex finds what a filter would, also if items are added or deleted twice", async () => {
  const holds = fc.property(fc.array(step, { maxLength: 5000, size: "max" }), (steps) => {
    const index = new RangeIndex<Ranged>();
    const model = new Set<Ranged>();
    const known: Ranged[] = [{ from: "", to: "z", serial: -1 }];
    for (const [serial, { kind, from, width, which }] of steps.entries()) {
      const key = keyOf(from);
      if (kind === "add") known.push({ from: key, to: keyOf(from + width), serial });
      const item = at(known, kind === "add" ? known.length - 1 : which % known.length);
      if (kind === "find") {
        const wanted = [...model].filter((one) => one.from <= key && key < one.to);
        expect(serialsOf(index.find(key))).toBe(serialsOf(wanted));
      } else for (const set of [index, model]) set[kind === "delete" ? kind : "add"](item);
    }
  });
  await fc.assert(holds, { numRuns: sized(2, 10), plugins: [fc.unbiased()] });
});

test("a RangeIndex does not overflow the stack when all watch the same key", () => {
  const index = new RangeIndex<Ranged>();
  for (let serial = 0; serial < 30_000; serial++) index.add({ from: "a", to: "b", serial });
  expect(index.find("a")).toHaveLength(30_000);
});

test("a RangeIndex knows whether any of its ranges has a key between two", async () => {
  const span = fc.tuple(fc.nat(60), fc.nat(4));
  const holds = fc.property(fc.array(span, { maxLength: 12 }), span, (spans, [start, width]) => {
    const index = new RangeIndex<Ranged>();
    const items = spans.map(([from, length], serial) => {
      return { from: keyOf(from), to: keyOf(from + 1 + length ** 2), serial };
    });
    for (const item of items) index.add(item);
    const [first, last] = [keyOf(start), keyOf(start + width)];
    expect(index.hasAny(first, last)).toBe(
      items.some(({ from, to }) => from <= last && first < to),
    );
  });
  await fc.assert(holds, { numRuns: 2000, plugins: [fc.unbiased()] });
});
