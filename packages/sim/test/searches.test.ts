import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { cellsOf, documentedRows, expectAsDocumented } from "./search-table.ts";
import { searches } from "./searches.ts";

test("the page on exploration lists exactly the searches, with their bounds", () => {
  expect(documentedRows().map((row) => row.slice(0, -1))).toEqual(
    searches.map((search, offset) => [`${offset + 1}`, ...cellsOf(search)]),
  );
});

longTest("a small search covers what the page says", () => expectAsDocumented(2));
