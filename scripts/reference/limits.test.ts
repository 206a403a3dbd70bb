import { expect, test } from "vitest";
import { limitSources } from "./limit-sources.ts";
import { numberIn, quantityOf } from "./numbers.ts";
import { rowsIn, textOf } from "./page.ts";

test("each row of the page on limits has the number that the code has", () => {
  const stated = rowsIn(textOf("docs/reference/limits.md")).map(
    ([row, value = ""]) => `${row}: ${quantityOf(value)}`,
  );
  const defined = Object.entries(limitSources).flatMap(([path, rows]) =>
    Object.entries(rows).map(([row, name]) => `${row}: ${numberIn(`packages/${path}`, name)}`),
  );
  expect(stated.toSorted()).toEqual(defined.toSorted());
});

/** By file: the limits that no call can exceed, or that repeat a row of another file. */
const unlisted: Readonly<Record<string, readonly string[]>> = {
  "store/src/model/limits.ts": [
    "valueBytesMax",
    "noteBytesMax",
    "sharedResultBytesMax",
    "groupTimeMsMax",
    "endedKeyCountMax",
    "singleKeyCountMax",
  ],
  "client/src/api/limits.ts": ["keyBytesMax"],
  "runtime/src/sessions/limits.ts": [],
  "forming/src/rules/limits.ts": [],
};

test.for(Object.keys(unlisted))("the page has every limit that %s exports", (path) => {
  const exported = textOf(`packages/${path}`).match(/(?<=^export const )\w+Max\b/gm) ?? [];
  const listed = Object.values(limitSources[path] ?? {});
  expect(exported.filter((name) => !listed.includes(name))).toEqual(unlisted[path]);
});
