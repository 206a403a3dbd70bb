import { expect, test } from "vitest";
import { printable, printableJson, printableLines } from "./printable.ts";

test.each([
  ['{"name":"Zoë\\n"}', '{"name":"Zoë\\n"}'],
  ["", ""],
  ["it's\tä\\\n", String.raw`$'it\'s\tä\\\n'`],
  ["\u001B[2J\u009B", String.raw`$'\x1b[2J\xc2\x9b'`],
  ["$'a'", String.raw`$'$\'a\''`],
])("printable shows %j as %s", (text, shown) => {
  expect(printable(Buffer.from(text))).toBe(shown);
});

test("printableLines leaves lines of text alone, and nothing else", () => {
  expect(printableLines(Buffer.from("a\tb\r\nc\n"))).toBe("a\tb\r\nc\n");
  expect(printableLines(Buffer.from("a\rb"))).toBe("$'a\\rb'");
  expect(printableLines(Buffer.of(0xff, 0x61))).toBe("$'\\xffa'");
});

test("printableJson escapes what JSON.stringify lets through", () => {
  expect(printableJson(["\u007F\u009B\u202Eä"])).toBe(String.raw`["\u007f\u009b\u202eä"]`);
});
