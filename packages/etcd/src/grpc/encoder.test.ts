// @module-tag long
import { create, type DescField, type DescMessage, ScalarType, toBinary } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { sized } from "../../../../scripts/suite/effort.ts";
import type { Answer } from "../calls/methods.ts";
import { Election } from "../proto/election_pb.ts";
import { Health } from "../proto/health_pb.ts";
import { Lock } from "../proto/lock_pb.ts";
import { file_rpc, RangeResponseSchema } from "../proto/rpc_pb.ts";
import { encodeAnswer } from "./encoder.ts";

/** Numbers around each length of their encoding. */
const edges = fc
  .tuple(fc.nat(64), fc.bigInt(-1n, 1n))
  .map(([bitCount, step]) => 2n ** BigInt(bitCount) + step);

const scalars: Partial<Record<ScalarType, fc.Arbitrary<unknown>>> = {
  [ScalarType.BOOL]: fc.boolean(),
  [ScalarType.BYTES]: fc.uint8Array({ maxLength: 200, size: "max" }),
  [ScalarType.STRING]: fc.string({ unit: "binary" }),
  [ScalarType.INT64]: edges.map((value) => BigInt.asIntN(64, value)),
  [ScalarType.UINT64]: edges.map((value) => BigInt.asUintN(64, value)),
  [ScalarType.UINT32]: edges.map((value) => Number(BigInt.asUintN(32, value))),
};

function valuesOf(field: DescField, depth: number): fc.Arbitrary<unknown> {
  let one = field.scalar === undefined ? undefined : scalars[field.scalar];
  if (field.enum !== undefined) one = fc.nat(3);
  if (field.message !== undefined) one = answersOf(field.message, depth + 1);
  if (one === undefined) throw new Error(`the encoder was not made for ${field.toString()}`);
  return field.fieldKind === "list" ? fc.array(one, { maxLength: 3 }) : one;
}

function answersOf(schema: DescMessage, depth = 0): fc.Arbitrary<Answer> {
  const members = (depth > 5 ? [] : schema.members).map((member) => {
    if (member.kind === "field") return [member.localName, valuesOf(member, depth)];
    const cases = member.fields.map((field) =>
      fc.record({ case: fc.constant(field.localName), value: valuesOf(field, depth) }),
    );
    return [member.localName, fc.oneof(...cases)];
  });
  return fc.record(Object.fromEntries(members) as Record<string, fc.Arbitrary<unknown>>, {
    requiredKeys: [],
  });
}

function expectSame(schema: DescMessage, answer: Answer): void {
  const bytes = encodeAnswer(schema, answer);
  const expected = Buffer.from(toBinary(schema, create(schema, answer)));
  expect([bytes[0], bytes.readUInt32BE(1)]).toEqual([0, expected.length]);
  expect(bytes.toString("hex", 5)).toBe(expected.toString("hex"));
}

test("encodeAnswer gives the bytes of the library, for the answers of all methods", async () => {
  for (const { output } of [...file_rpc.services, Lock, Election, Health].flatMap(
    (s) => s.methods,
  )) {
    await fc.assert(
      fc.property(answersOf(output), (answer) => expectSame(output, answer)),
      { numRuns: sized(3, 25) },
    );
  }
});

test("encodeAnswer outgrows its room at any point of an answer", () => {
  for (let length = 65_500; length < 65_540; length++) {
    const kvs = [{ key: Uint8Array.of(1), value: new Uint8Array(length).fill(7) }];
    expectSame(RangeResponseSchema, { header: { revision: -1n }, kvs, count: 1n });
  }
});
