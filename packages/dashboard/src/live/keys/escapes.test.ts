import { expect, test } from "vitest";
import { longTest } from "../../../../../scripts/suite/effort.ts";
import { bytesIn, endOf, fieldIn, jsonOf, queryOf, utf8Of } from "./bytes.ts";
import { draftOf, respelled } from "./draft.ts";
import { bytesOf, hexDump, indentedJson, plainText, spelledValue, typedKey } from "./escapes.ts";

const pieces = [
  ...[
    "\\",
    "x",
    "41",
    "%",
    "+",
    "&",
    " ",
    "\r",
    "\n",
    "\0",
    "\xff",
    "\xc3",
    "\xed\xa0\x80",
    "\xe0\x80\x80",
  ],
  ...["é", "😀", "\u202e", "\ufeff", "\u0085"].map(utf8Of),
];
const hostile = pieces.flatMap((a) => pieces.flatMap((b) => pieces.map((c) => a + b + c)));

test("every way to write bytes gives the same bytes back", () => {
  const ways = [
    (bytes: string) => bytesOf(typedKey(bytes)),
    (bytes: string) => bytesOf({ text: spelledValue(bytes), isSpelled: true }),
    (bytes: string) => bytesIn(jsonOf(bytes)),
    (bytes: string) => fieldIn(`#keys&${queryOf({ prefix: "p", key: bytes })}`, "key"),
  ];
  expect(hostile.filter((bytes) => ways.some((way) => way(bytes) !== bytes))).toEqual([]);
});

longTest("a draft keeps its bytes in a text field, and when written the other way", () => {
  const changed = hostile.filter((value) => {
    const draft = draftOf({ key: "k", value, createRevision: 1, modRevision: 1, version: 1 });
    const typed = { ...draft, text: draft.text.replaceAll(/\r\n?/g, "\n") };
    return bytesOf(typed) !== value || bytesOf(respelled(typed) ?? typed) !== value;
  });
  expect(changed).toEqual([]);
});

test.each([
  "größe/日本 語/😀",
  "東京\u3000駅",
  String.raw`bin\x64\\app.exe`,
  "⚠\ufe0f alerts",
  "👩\u200d🚀 1\ufe0f\u20e3 🏴\u{e0067}\u{e0062}\u{e0073}\u{e0063}\u{e0074}\u{e007f}",
  "می\u200cخواهم",
])("typedKey leaves %s alone", (text) => {
  expect(typedKey(utf8Of(text))).toEqual({ text, isSpelled: false });
});

test("typedKey spells what would be invisible or misleading", () => {
  expect(typedKey(`${utf8Of(" a\u202e\u00a0\n\\")}\xff `)).toEqual({
    text: String.raw`\x20a\xe2\x80\xae\xc2\xa0\x0a\\\xff\x20`,
    isSpelled: true,
  });
  const lookAlikes = ["a\ufe0f", "a\u200db", "é\u200b", "é\u202e", "é\u3000"];
  expect(lookAlikes.filter((text) => !typedKey(utf8Of(text)).isSpelled)).toEqual([]);
});

test("plainText is only for what a text field keeps", () => {
  expect(plainText(utf8Of("a\\b\n\t👩‍🚀"))).toBe("a\\b\n\t👩‍🚀");
  expect(["a\r\n", "\xff", "\0", utf8Of("\ufeffa")].map(plainText)).toEqual(
    Array(4).fill(undefined),
  );
});

test("indentedJson changes nothing but white space", () => {
  expect(
    indentedJson(String.raw` {"n":12345678901234567890,"n":[1.0,{ },[]],"s":"a, \"{b}\\" } `),
  ).toBe(
    String.raw`{
  "n": 12345678901234567890,
  "n": [
    1.0,
    {},
    []
  ],
  "s": "a, \"{b}\\"
}`,
  );
  expect(indentedJson(utf8Of('"\u202e"'))).toBe(String.raw`"\u202e"`);
  expect(["{", "", '"\xff"'].map(indentedJson)).toEqual([undefined, undefined, undefined]);
});

test("indentedJson copes with the largest values, however they are nested or escaped", () => {
  expect(indentedJson("[".repeat(2000) + "]".repeat(2000))?.length).toBeLessThan(4000 * 40);
  const escaped = `"${"\\n".repeat(500_000)}"`;
  expect(indentedJson(escaped)).toBe(escaped);
});

test("hexDump gives offsets, digits and ASCII", () => {
  expect(hexDump("ab\n\xffc", 4)).toBe("00000  61 62 0a ff  ab..\n00004  63           c");
});

test("endOf is the first key after all with a prefix", () => {
  expect(["a/", "a\xff\xff", "\xff", ""].map(endOf)).toEqual(["a0", "b", undefined, undefined]);
});
