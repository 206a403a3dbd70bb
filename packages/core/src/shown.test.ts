import { expect, test } from "vitest";
import { RaftError } from "./errors.ts";
import { punctuated, shortened, shown } from "./shown.ts";

const huge = "x".repeat(1_000_000);

test("a text that fits is not shortened, and a longer one ends in an ellipsis", () => {
  expect(shortened("abcde", 5)).toBe("abcde");
  expect(shortened("abcdef", 5)).toBe("abcd…");
  expect(shortened("abcdef", 5, 2)).toBe("ab…ef");
});

test("shortening splits no surrogate pair", () => {
  expect(shortened("😀😀😀😀😀", 7, 3)).toBe("😀…😀");
});

test("a text is shown in quotation marks, without what a terminal would obey", () => {
  expect(shown('a"\n\u009b\u202eü')).toBe(String.raw`"a\"\n\u009b\u202eü"`);
});

test("a value that cannot be converted to a string is shown by its kind", () => {
  expect(shown(Object.create(null))).toBe("[object Object]");
});

test.each([
  ["text", huge],
  ["list", [huge]],
  ["list of bytes", new Uint8Array(1_000_000)],
  ["error", new Error(huge)],
])("only the beginning of a huge %s is shown", (_, value) => {
  expect(shown(value).length).toBeLessThanOrEqual(1002);
  expect(shown(value)).toContain("…");
});

test("an error with a huge message keeps its beginning and its remedy", () => {
  const { message } = new RaftError("storage_failed", `cannot open ${huge}: give another path`);
  expect(message).toMatch(/^storage_failed: cannot open x+…x+: give another path$/);
  expect(message).toHaveLength(8000);
});

test("a sentence ends with one mark", () => {
  const texts = ["it is down", "is it running?", "Access denied.\n"];
  expect(texts.map(punctuated)).toEqual(["it is down.", "is it running?", "Access denied."]);
});
