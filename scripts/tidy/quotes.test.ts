import { expect, test } from "vitest";
import { quotesLimited } from "./quotes.ts";

const path = "packages/node/src/x.ts";
const text = 'throw new Error(`${option} is "${given}"`);';

test("quotesLimited refuses quotation marks around a value", () => {
  expect(quotesLimited({ path, text })).toMatchObject([{ line: 1, rule: "quotes-limited" }]);
});

test("quotesLimited accepts shown, tests, and the files that write a format", () => {
  expect(quotesLimited({ path, text: 'f(`"on" is ${shown(given)}`);' })).toEqual([]);
  expect(quotesLimited({ path: "packages/node/src/x.test.ts", text })).toEqual([]);
  expect(quotesLimited({ path: "packages/server/src/http/page.ts", text })).toEqual([]);
});
