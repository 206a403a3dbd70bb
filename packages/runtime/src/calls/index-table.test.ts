import { expect, test } from "vitest";
import { IndexTable } from "./index-table.ts";

test("IndexTable keeps items apart whose indexes end in the same bits", () => {
  const table = new IndexTable<{ index: number }>();
  const indexes = [2 ** 40 + 69, 5 + 1024, 5, 5 + 64 + 128, 6];
  for (const index of indexes) table.add({ index });
  expect(indexes.map((index) => table.get(index)?.index)).toEqual(indexes);
  expect(table.get(5 + 2 ** 20)).toBeUndefined();
  table.delete(5 + 2 ** 20);
  table.delete(6);
  expect(table.all().map(({ index }) => index)).toEqual([5, 197, 1029, 2 ** 40 + 69]);
});

test("IndexTable.add replaces the item at the same index", () => {
  const table = new IndexTable<{ index: number; name: string }>();
  table.add({ index: 7, name: "old" });
  table.add({ index: 7, name: "new" });
  expect(table.all()).toEqual([{ index: 7, name: "new" }]);
});

test("IndexTable holds indexes that are far apart, however many of their bits are the same", () => {
  const table = new IndexTable<{ index: number; name: string }>();
  const far = [5 + 2 ** 28, 5 + 2 ** 31, 5 + 2 ** 32, 5 + 2 ** 52];
  for (const index of [5, ...far]) table.add({ index, name: "old" });
  table.delete(5);
  table.delete(5 + 2 ** 31);
  table.add({ index: 5 + 2 ** 32, name: "new" });
  const near = Array.from({ length: 300 }, (_, offset) => 6 + offset);
  for (const index of near) table.add({ index, name: "near" });
  expect(far.map((index) => table.get(index)?.name)).toEqual(["old", undefined, "new", "old"]);
  expect(near.filter((index) => table.get(index) === undefined)).toEqual([]);
  expect(table.all().map(({ index }) => index)).toEqual([...near, ...far.toSpliced(1, 1)]);
});
