import { expect, test } from "vitest";
import { messagesClean, quotesLimited } from "./quotes.ts";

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

test.each([
  ["{error.reason}. Try again", 1],
  ["{punctuated(error.reason)} Try again", 0],
  ["{this.#timeoutMs} ms", 1],
  ["{Math.round(timeoutMs)} ms", 0],
])("messagesClean finds in %j %i faults", (rest, count) => {
  expect(messagesClean({ path: "packages/core/src/x.ts", text: `$${rest}` })).toHaveLength(count);
});
