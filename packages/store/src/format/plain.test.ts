import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  decodePlainCommand,
  decodePlainResult,
  encodePlainCommand,
  encodePlainResult,
  type PlainCommand,
} from "./plain.ts";
import { keyBytesMax, valueBytesMax } from "../model/limits.ts";

const bytes = (hex: string): Uint8Array =>
  new Uint8Array(Buffer.from(hex.replaceAll(" ", ""), "hex"));
const key = fc.uint8Array({ minLength: 1, maxLength: keyBytesMax });
const anyCommand: fc.Arbitrary<PlainCommand> = fc.oneof(
  fc.record({ kind: fc.constant("put" as const), key, value: fc.uint8Array({ maxLength: 3000 }) }),
  fc.record({ kind: fc.constant("delete" as const), key }),
);

test("encodePlainCommand writes the bytes that the format shows", () => {
  const a = bytes("61");
  expect(encodePlainCommand({ kind: "put", key: a, value: bytes("6869") })).toEqual(
    bytes("01 01 0001 61 6869"),
  );
  expect(encodePlainCommand({ kind: "delete", key: a })).toEqual(bytes("01 02 0001 61"));
});

test("decodePlainCommand gives back what encodePlainCommand took", async () => {
  await fc.assert(
    fc.property(anyCommand, (command) => {
      expect(decodePlainCommand(encodePlainCommand(command))).toEqual(command);
    }),
  );
});

test("decodePlainCommand gives back the longest key and the largest value", () => {
  const command = {
    kind: "put" as const,
    key: new Uint8Array(keyBytesMax).fill(255),
    value: new Uint8Array(valueBytesMax).fill(7),
  };
  const decoded = decodePlainCommand(encodePlainCommand(command));
  expect(decoded.kind === "put" && Buffer.compare(decoded.key, command.key)).toBe(0);
  expect(decoded.kind === "put" && Buffer.compare(decoded.value, command.value)).toBe(0);
});

test("encodePlainCommand refuses what is outside the limits", () => {
  const value = new Uint8Array(0);
  expect(() => encodePlainCommand({ kind: "put", key: new Uint8Array(0), value })).toThrow(
    RangeError,
  );
  expect(() =>
    encodePlainCommand({ kind: "delete", key: new Uint8Array(keyBytesMax + 1) }),
  ).toThrow(RangeError);
  expect(() =>
    encodePlainCommand({ kind: "put", key: bytes("61"), value: new Uint8Array(valueBytesMax + 1) }),
  ).toThrow(RangeError);
});

test.each([
  ["nothing", ""],
  ["version 0", "00 01 0001 61"],
  ["a head cut short", "01 01 00"],
  ["an empty key", "01 01 0000"],
  ["a key cut short", "01 01 0002 61"],
  ["a key over the limit", `01 02 0401 ${"61".repeat(keyBytesMax + 1)}`],
  ["an unknown kind", "01 03 0001 61"],
  ["a delete with a value", "01 02 0001 61 62"],
  ["a value over the limit", `01 01 0001 61 ${"00".repeat(valueBytesMax + 1)}`],
])("decodePlainCommand calls %s malformed", (_name, hex) => {
  expect(decodePlainCommand(bytes(hex)).kind).toBe("malformed");
});

test("decodePlainCommand tells a later version from a malformed command", () => {
  expect(decodePlainCommand(bytes("02"))).toEqual({ kind: "unsupported", version: 2 });
});

test("decodePlainCommand never throws, and what it accepts is encoded as it was", async () => {
  const likely = fc
    .tuple(fc.constantFrom(0, 1, 2), fc.constantFrom(0, 1, 2, 3), fc.uint8Array({ maxLength: 40 }))
    .map(([version, kind, rest]) => new Uint8Array([version, kind, 0, ...rest]));
  await fc.assert(
    fc.property(fc.oneof(fc.uint8Array({ maxLength: 40 }), likely), (input) => {
      const decoded = decodePlainCommand(input);
      if (decoded.kind === "put" || decoded.kind === "delete") {
        expect(encodePlainCommand(decoded)).toEqual(input);
      }
    }),
  );
});

test("encodePlainResult writes the bytes that the format shows", () => {
  expect(
    Buffer.from(encodePlainResult({ kind: "applied", previousIndex: 258 })).toString("hex"),
  ).toBe("01000000000000000102");
});

test("decodePlainResult gives back what encodePlainResult took", async () => {
  await fc.assert(
    fc.property(fc.maxSafeNat(), (previousIndex) => {
      const result = { kind: "applied", previousIndex } as const;
      expect(decodePlainResult(encodePlainResult(result))).toEqual(result);
    }),
  );
  expect(decodePlainResult(encodePlainResult({ kind: "malformed" }))).toEqual({
    kind: "malformed",
  });
});

test.each([
  ["nothing", []],
  ["one byte too many", [1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0]],
  ["another version", [2, 0, 0, 0, 0, 0, 0, 0, 0, 0]],
  ["an unknown code", [1, 9, 0, 0, 0, 0, 0, 0, 0, 0]],
  ["an index that is no safe integer", [1, 0, 255, 0, 0, 0, 0, 0, 0, 0]],
])("decodePlainResult does not know %s", (_name, bytes) => {
  expect(decodePlainResult(new Uint8Array(bytes))).toBeUndefined();
});
