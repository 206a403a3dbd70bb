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
