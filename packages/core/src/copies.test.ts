import { expect, test } from "vitest";
import { processWide, recognizeCopies } from "./copies.ts";

/** The classes of one more copy. */
function load() {
  class Base extends Error {}
  class Special extends Base {}
  class Private extends Base {}
  recognizeCopies(Base, "test.Base");
  recognizeCopies(Special, "test.Special");
  return { Base, Special, Private };
}

test("copies recognize each other's instances, and subclasses stay exact", () => {
  const first = load();
  expect(Object.hasOwn(first.Base, Symbol.hasInstance)).toBe(false);
  const copies = [first, load(), load()];
  for (const one of copies) {
    const values = [new one.Base(), new one.Special(), new one.Private(), new Error("x"), null, 1];
    for (const other of copies) {
      const places = (type: typeof other.Base): number[] =>
        values.flatMap((value, place) => (value instanceof type ? [place] : []));
      expect(places(other.Base)).toEqual([0, 1, 2]);
      expect(places(other.Special)).toEqual([1]);
      expect(places(other.Private)).toEqual(one === other ? [2] : []);
    }
  }
});

test("a process-wide value is made once", () => {
  const value = processWide("test.value", () => [1]);
  expect(processWide("test.value", () => [2])).toBe(value);
});
