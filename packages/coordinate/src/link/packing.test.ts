import { RaftError } from "@quorate/core";
import { subcodeOf, withSubcode } from "@quorate/runtime";
import { AccessError, CompactedError, operationCountMax } from "@quorate/store";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Packer, Unpacker } from "./packing.ts";

function unpacked(packer: Packer): unknown[] {
  const values: unknown[] = [];
  const items = new Unpacker(structuredClone(packer.finish()));
  while (items.hasNext) values.push(items.next());
  return values;
}

function crossed(...values: unknown[]): unknown[] {
  const packer = new Packer();
  packer.add(values);
  return unpacked(packer);
}

const { data } = fc.letrec((tie) => ({
  data: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom(undefined, null, true, -0, Number.NaN, "\ud800", 2n ** 64n),
    fc.integer({ min: 0, max: 8 }),
    fc.string(),
    fc.uint8Array(),
    fc.array(tie("data"), { maxLength: 4 }),
    fc.dictionary(fc.constantFrom("a", "b", "constructor"), tie("data"), { noNullPrototype: true }),
    fc.array(fc.tuple(fc.string(), tie("data")), { maxLength: 3 }).map((pairs) => new Map(pairs)),
  ),
}));

test("plain data arrives as it was sent", async () => {
  await fc.assert(
    fc.property(fc.array(data), (values) => {
      expect(crossed(...values)).toEqual(values);
    }),
  );
});

test("bytes are copied at once, and without the rest of their buffer", () => {
  const [buffer, packer] = [new Uint8Array(1000).fill(1), new Packer()];
  packer.add([buffer.subarray(2, 4), buffer.subarray(0, 1)]);
  buffer.fill(9);
  const [first, second] = unpacked(packer) as Uint8Array[];
  expect([first, second, first?.buffer.byteLength]).toEqual([
    Uint8Array.of(1, 1),
    Uint8Array.of(1),
    2,
  ]);
});

test("values that cannot be packed leave nothing in the batch", () => {
  const circle = { bytes: Uint8Array.of(7), next: {} };
  circle.next = circle;
  const packer = new Packer();
  expect(() => packer.add(["lost", circle])).toThrow(
    "invalid_argument: an argument contains itself",
  );
  const sent = [{ bytes: Uint8Array.of(8), next: 1 }];
  packer.add(sent);
  expect(unpacked(packer)).toEqual(sent);
});

test("the deepest transaction that the store takes can be packed", () => {
  let operation: object = { kind: "put", key: "a", value: "" };
  for (let count = 1; count <= operationCountMax; count++) operation = { success: [operation] };
  expect(JSON.stringify(crossed([undefined, operation]))).toBe(
    JSON.stringify([[undefined, operation]]),
  );
});

test("a function becomes an object, and no field becomes a prototype", () => {
  const [value] = crossed({ ...JSON.parse('{ "__proto__": { "isRoot": true } }'), limit: () => 1 });
  expect(value).toStrictEqual({ limit: {} });
  expect(Reflect.get(value as object, "isRoot")).toBeUndefined();
});

test.for([
  new RaftError("aborted", "given up", { outcome: "not-applied", leader: 3, cause: "why" }),
  new CompactedError(7, true),
  new AccessError("stale-login"),
])("%s keeps its class and its fields", (error) => {
  const [copy] = crossed(error) as Error[];
  expect(copy).toStrictEqual(error);
  expect([Object.entries(copy ?? {}), copy?.cause]).toEqual([Object.entries(error), error.cause]);
});

test("the cause of an error keeps its name, its code and its stack, even in a circle", () => {
  const cause = Object.assign(new TypeError("no room"), { code: "ENOSPC", socket: {} });
  cause.cause = cause;
  const [copy] = crossed(new RaftError("disk_full", "full", { cause })) as Error[];
  const { name, message, stack } = cause;
  expect(copy?.cause).toMatchObject({ name, message, stack, code: "ENOSPC" });
  expect(copy?.cause).not.toHaveProperty("socket");
});

test("an error keeps its subcode", () => {
  const errors = [withSubcode("no_memory", new RaftError("busy", "a")), new RaftError("busy", "a")];
  expect(crossed(...errors).map(subcodeOf)).toEqual(["no_memory", undefined]);
});

test("inherited fields and the getters of a class arrive as fields", () => {
  class Range {
    readonly key = "a";
    get end(): string {
      return this.next();
    }
    next(): string {
      return `${this.key}z`;
    }
  }
  const put: unknown = Object.assign(Object.create({ lease: "1", key: "hidden" }), { key: "b" });
  expect(crossed(new Range(), put)).toStrictEqual([
    { key: "a", end: "az" },
    { key: "b", lease: "1" },
  ]);
});
