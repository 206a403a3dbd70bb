import { expect, test } from "vitest";
import { longTest } from "../../../../../scripts/suite/effort.ts";
import { bytesIn, endOf, fieldIn, jsonOf, queryOf, utf8Of } from "./bytes.ts";
import { draftOf, respelled, valueOf } from "./draft.ts";
import {
  hexDump,
  indentedJson,
  plainText,
  spelledKey,
  spelledValue,
  unspelled,
} from "./escapes.ts";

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
    (bytes: string) => unspelled(spelledKey(bytes)),
    (bytes: string) => unspelled(spelledValue(bytes)),
    (bytes: string) => bytesIn(jsonOf(bytes)),
    (bytes: string) => fieldIn(`#keys&${queryOf({ prefix: "p", key: bytes })}`, "key"),
  ];
  expect(hostile.filter((bytes) => ways.some((way) => way(bytes) !== bytes))).toEqual([]);
});

longTest("a draft keeps its bytes in a text field, and when written the other way", () => {
  const changed = hostile.filter((value) => {
    const draft = draftOf({ key: "k", value, createRevision: 1, modRevision: 1, version: 1 });
    const typed = { ...draft, text: draft.text.replaceAll(/\r\n?/g, "\n") };
    return valueOf(typed) !== value || valueOf(respelled(typed) ?? typed) !== value;
  });
  expect(changed).toEqual([]);
});

test("spelledKey leaves text alone, and shows what would be invisible or misleading", () => {
  expect(spelledKey(utf8Of("größe/日本 語/😀"))).toBe("größe/日本 語/😀");
  expect(spelledKey(`${utf8Of(" a\u202e\u00a0\n\\")}\xff `)).toBe(
    String.raw`\x20a\xe2\x80\xae\xc2\xa0\x0a\\\xff\x20`,
  );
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
