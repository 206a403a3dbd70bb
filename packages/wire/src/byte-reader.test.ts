import { expect, test } from "vitest";
import { ByteReader } from "./byte-reader.ts";

const malformed = (problem: string): Error => new RangeError(problem);

function readerOf(hex: string): ByteReader {
  return new ByteReader(Buffer.from(hex, "hex"), { varintBytesMax: 8, malformed });
}

type Read = (reader: ByteReader) => unknown;
const number: Read = (reader) => reader.number();

test.each<[string, unknown, Read]>([
  ["7f", 127, number],
  ["8000", 0, number],
  ["8080808008", 2 ** 31, number],
  ["ffffffffffffff0f", Number.MAX_SAFE_INTEGER, number],
  ["ac02", 300, (reader) => reader.numberFrom(300, 300)],
  ["010000000002", 2 ** 40 + 2, (reader) => reader.fixed(6)],
  ["01", "b", (reader) => reader.choice(["a", "b"])],
  ["020708", Uint8Array.of(7, 8), (reader) => reader.bytes()],
  ["020708", [7, 8], (reader) => reader.list(() => reader.number())],
  ["0100", [true, false], (reader) => reader.rest(() => reader.flag())],
])("%s is read as %j", (hex, value, read) => {
  const reader = readerOf(hex);
  expect(read(reader)).toEqual(value);
  expect([reader.offset, reader.left]).toEqual([hex.length / 2, 0]);
});

test.each<[string, string, Read]>([
  ["80", "it is cut short", number],
  ["0207", "it is cut short", (reader) => reader.bytes()],
  ["808080808080808000", "a number is too long", number],
  ["8080808080808010", `a number is ${2 ** 53}, must be at most ${2 ** 53 - 1}`, number],
  ["00", "a number is 0, must be at least 1", (reader) => reader.numberFrom(1)],
  ["0100", "a number is 256, must be at most 255", (reader) => reader.fixed(2, 255)],
  ["02", "a number is 2, must be at most 1", (reader) => reader.flag()],
  ["01", "a number is 1, must be at most 0", (reader) => reader.choice(["a"])],
  ["7f00", "a number is 127, must be at most 2", (reader) => reader.list(() => 0)],
])("%s is refused because %s", (hex, problem, read) => {
  expect(() => read(readerOf(hex))).toThrow(malformed(problem));
});

test("a varint may have ten bytes unless the format says otherwise", () => {
  const bytes = Buffer.from(`${"80".repeat(10)}00`, "hex");
  expect(new ByteReader(bytes.subarray(1), { malformed }).number()).toBe(0);
  expect(() => new ByteReader(bytes, { malformed }).number()).toThrow("too long");
});
