import { test } from "vitest";
import { expectAsDocumented } from "./search-table.ts";
import { searches } from "./searches.ts";

// This file is the stage `exploration` of the second tier.

test.each(searches.map((_, offset) => offset + 1))(
  "search %i is complete, finds nothing, and covers what the page says",
  (number) => expectAsDocumented(number),
);
