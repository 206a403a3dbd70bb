// @module-tag long
import { runInNewContext } from "node:vm";
import { at, joinChunks } from "@quorate/core";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { sized } from "../../../../scripts/suite/effort.ts";
import { DataDecoder, decodeData } from "./decoder.ts";
import { DataEncoder, encodeData } from "./encoder.ts";
import { contentsOf, copyOf, isObject, isSame, kindOf, put } from "./plain.ts";

// Any scalar value. The unit "binary" of fast-check gives the same, but takes a second to set up.
const character = fc
  .oneof(fc.nat(0xd7ff), fc.integer({ min: 0xe000, max: 0x10_ffff }))
  .map((scalar) => String.fromCodePoint(scalar));
const primitive = fc.oneof(
  fc.constantFrom(undefined, null, true, false, -0, Number.NaN, 2 ** 32 - 1, 2 ** 32, "\ud800"),
  fc.integer(),
  fc.double(),
  fc.bigInt(),
  fc.string({ unit: character }),
);
const { data } = fc.letrec((tie) => ({
  data: fc.oneof(
    { maxDepth: 3 },
    primitive,
    fc.date(),
    fc.uint8Array(),
    fc.array(tie("data")),
    fc.dictionary(fc.constantFrom("a", "b", "7", "__proto__"), tie("data")),
    fc.array(fc.tuple(primitive, tie("data"))).map((pairs) => new Map(pairs)),
    fc.array(primitive).map((items) => new Set(items)),
  ),
}));

test("plain data comes back as it was from blocks of any size, and from a copy", async () => {
  await fc.assert(
    fc.property(data, fc.integer({ min: 1, max: 40 }), (value, bytes) => {
      const [encoder, decoder] = [new DataEncoder(value), new DataDecoder()];
      for (let block = encoder.take(bytes); block.length > 0; block = encoder.take(bytes)) {
        decoder.add(block);
      }
      expect(decoder.end()).toEqual(value);
      expect(isSame(decoder.end(), value)).toBe(true);
      expect(encodeData(copyOf(value)).join()).toBe(encodeData(value).join());
    }),
    { numRuns: sized(60, 300) },
  );
});

/** All objects in `value`. */
function objectsIn(value: unknown): object[] {
  if (!isObject(value)) return [];
  return [value, ...contentsOf(value, kindOf(value)).flatMap(objectsIn)];
}

function change(object: object): void {
  if (object instanceof Date) object.setTime(7);
  else if (object instanceof Uint8Array) object.fill(7);
  else if (Array.isArray(object)) object.unshift({});
  else put(object, "a", [7]);
}

test("an encoder gives the data as it was at first, whichever objects change between its blocks", async () => {
  const changes = fc.array(fc.array(fc.nat(), { maxLength: 3 }), { size: "medium" });
  await fc.assert(
    fc.property(fc.array(data), changes, (given, picksOfBlocks) => {
      const value = copyOf([given, given]);
      const [expected, objects] = [encodeData(value), objectsIn(value)];
      const encoder = new DataEncoder(value);
      const blocks = picksOfBlocks.map((picks) => {
        for (const object of picks.map((pick) => at(objects, pick % objects.length))) {
          encoder.preserve(object);
          change(object);
        }
        return encoder.take(1);
      });
      expect(joinChunks([...blocks, encoder.take(Infinity)]).join()).toBe(expected.join());
    }),
  );
});

test.for([
  ["decodeData", (value: unknown) => decodeData(encodeData(value))],
  ["copyOf", (value: unknown) => copyOf(value)],
] as const)("%s keeps circles and shared objects, at any depth", ([, through]) => {
  const ring: unknown[] = [];
  let end = ring;
  for (let depth = 0; depth < 20_000; depth++) end.push((end = []));
  end.push(ring);
  const [first, last] = through([ring, end]) as [unknown[], unknown[]];
  expect(last[0] === first && first !== ring && isSame(first, ring)).toBe(true);
});

test.for([() => 1, Symbol("s"), /a/, new Float32Array(1), new Set([{}]), new Map([[[], 1]])])(
  "encodeData and copyOf refuse %o",
  (value) => {
    expect(() => encodeData({ value })).toThrow(TypeError);
    expect(() => copyOf({ value })).toThrow(TypeError);
  },
);

test("decodeData finds every cut, and bytes after the end", () => {
  const bytes = encodeData({ a: [0.5, "x", new Date(5), Uint8Array.of(1)], b: {} });
  for (let end = 0; end < bytes.length; end++) {
    expect(() => decodeData(bytes.subarray(0, end))).toThrow("cut short");
  }
  expect(() => decodeData(Uint8Array.of(...bytes, 0))).toThrow("after its end");
});

test("maps, sets and dates of another realm are plain data, and their copies are of this one", () => {
  const foreign: unknown = runInNewContext('new Map([["a", [new Set([1]), new Date(2)]]])');
  const own = new Map([["a", [new Set([1]), new Date(2)]]]);
  expect(copyOf(foreign)).toStrictEqual(own);
  expect(encodeData(foreign)).toEqual(encodeData(own));
});

test("a long text has one varint for each code unit, wherever its other characters are", () => {
  const varintOf = (unit: number): number[] =>
    unit < 0x80 ? [unit] : [(unit & 0x7f) | 0x80, ...varintOf(unit >>> 7)];
  // The varint of U+1543 is the UTF-8 of no character, and that of U+69C3 begins with the UTF-8 of one.
  for (const other of [
    "",
    "\0",
    "\x7f",
    "\x80",
    "é",
    "\u1543",
    "\u69c3",
    "\ufeff",
    "\ufffd",
    "\ud800",
    "😀",
  ]) {
    for (const text of [other + "a".repeat(60), "a".repeat(60) + other, other.repeat(60)]) {
      const units = Array.from({ length: text.length }, (_, place) => text.charCodeAt(place));
      const bytes = encodeData(text);
      expect([...bytes.subarray(1)]).toEqual([text.length, ...units].flatMap(varintOf));
      expect(decodeData(encodeData([text, text]))).toEqual([text, text]);
      expect(() => decodeData(bytes.subarray(0, -1))).toThrow("cut short");
    }
  }
});
