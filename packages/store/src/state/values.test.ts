import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { DrivenMachine, put, when } from "../../test/driven-machine.ts";
import { byteStringOf } from "../model/bytes.ts";
import { endOfKeys, prefixRange } from "../model/keys.ts";
import { atOnce, TimeSlicer } from "../tree/work.ts";
import { findRange } from "./range.ts";
import { Page } from "./values.ts";
import type { View } from "./view.ts";

const valueFor = (number: number, length = 1000): string => `${number};`.padEnd(length, "v");

function valuesOf(view: View, revision = 0): string[] {
  const { entries } = atOnce(findRange(view, { ...prefixRange("k"), revision }, new TimeSlicer()));
  return entries.map(({ value }) => byteStringOf(value));
}

/** The pages that keys and history keep in memory. */
function pagesOf({ keys, history }: View): Page[] {
  const versions = [...keys.walk({ from: "", to: endOfKeys })].flat();
  for (let at = history.start; at < history.end; at++) {
    const { before, after } = history.at(at);
    versions.push(before ?? after);
  }
  return [...new Set(versions.map(({ home }) => home))].filter((home) => home instanceof Page);
}

test.each([0, 32, 33, 208, 209, 1024, 1025])(
  "a value of %i bytes is its reader's own",
  (length) => {
    const value = "\xff".repeat(length);
    const store = new DrivenMachine([put("before", valueFor(0)), put("k", value)]);
    store.write({ kind: "put", key: "k", value: "", keepValue: true });
    const [entry] = store.range({ key: "k" }).entries;
    const expected = length <= 208 ? value : new Uint8Array(length).fill(0xff);
    expect({ ...entry }).toMatchObject({ value: expected, version: 2 });
    if (typeof entry?.value === "object") expect(entry.value.buffer.byteLength).toBe(length);
  },
);

longTest(
  "values that outlast their neighbours move, and stay the same in views and in the history",
  () => {
    const store = new DrivenMachine();
    store.step({ kind: "limit-history", limits: { countMax: 40, bytesMax: 2 ** 24 } });
    const expected: string[] = [];
    const views: View[] = [];
    for (let number = 100; number < 200; number++) {
      expected.push(valueFor(number));
      store.write(put(`k${number}`, valueFor(number)));
      for (let count = 0; count < 15; count++) store.write(put("hot", valueFor(count)));
      views.push(store.view);
      // What is undone must not stay either.
      const failing = when([], [put("undone", valueFor(0)), put("z", "", "00000000000000aa")]);
      for (let count = 0; count < 3; count++) {
        expect(() => store.write(failing)).toThrow("lease_not_found");
      }
    }
    const { revision } = store.view;
    store.write({ kind: "delete", key: "k100" });
    expect(valuesOf(store.view, revision)).toEqual(expected);
    expect(views.map((view) => valuesOf(view).join())).toEqual(
      views.map((_, place) => expected.slice(0, place + 1).join()),
    );
    const pages = pagesOf(store.view);
    expect(pages.reduce((sum, page) => sum + page.usedBytes, 0)).toBe(1000 * (100 + 1 + 37));
    expect(pages.length).toBeLessThanOrEqual(10);
  },
);
