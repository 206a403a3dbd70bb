import { assert } from "@quorate/core";
import { ChunkWriter, referenceBytesMin } from "./chunk-writer.ts";
import {
  malformed,
  prefixedBytes,
  ProtoReader,
  tagOf,
  varintBytes,
  wireBytes,
  wireVarint,
} from "./protobuf.ts";
import { decodeUtf8 } from "./utf8.ts";

/** The value of a field: a number, or bytes. Undefined: the field is absent. */
export type FieldValue = number | Uint8Array | undefined;

/**
 * A message whose fields are numbered from 1 in the order of `values`, as chunks that belong
 * together. At most fifteen fields. Large bytes (`referenceBytesMin`) are not copied.
 */
export function encodeRecord(values: readonly FieldValue[]): Uint8Array[] {
  assert(values.length <= 15, "a tag takes one byte");
  let copiedBytes = 0;
  for (const value of values) {
    if (value !== undefined) copiedBytes += 1 + copiedBytesOf(value);
  }
  const writer = new ChunkWriter(copiedBytes, referenceBytesMin);
  for (let number = 1; number <= values.length; number++) {
    const value = values[number - 1];
    if (typeof value === "number") {
      writer.field(tagOf(number, wireVarint), value);
    } else if (value !== undefined) {
      writer.field(tagOf(number, wireBytes), value.length);
      writer.raw(value);
    }
  }
  return writer.finish();
}

function copiedBytesOf(value: number | Uint8Array): number {
  if (typeof value === "number") return varintBytes(value);
  return value.length < referenceBytesMin ? prefixedBytes(value.length) : varintBytes(value.length);
}

/**
 * How a field is read: as a varint, as a view of its bytes, or by a function that reads its length and its
 * bytes. A field that is `forbidden` must be absent.
 */
type FieldType = "number" | "bytes" | "forbidden" | ((reader: ProtoReader) => unknown);

type ValueOf<Type> = Type extends (reader: ProtoReader) => infer Value
  ? Value
  : Type extends "number"
    ? number
    : Uint8Array;

/**
 * Decodes a message whose fields are numbered from 1 in the order of `types`, and skips higher numbers. An
 * absent field is undefined, and a repeated one has its last value, though a function sees every value.
 * Throws `malformed`.
 */
export function decodeRecord<const Types extends readonly FieldType[]>(
  bytes: Uint8Array,
  types: Types,
): { [Place in keyof Types]: ValueOf<Types[Place]> | undefined };
export function decodeRecord(bytes: Uint8Array, types: readonly FieldType[]): readonly unknown[] {
  const reader = new ProtoReader(bytes);
  const values: unknown[] = [];
  while (reader.more) {
    const tag = reader.tag();
    const place = (tag >>> 3) - 1;
    const type = types[place];
    const wire = tag & 7;
    if (type === "number" && wire === wireVarint) values[place] = reader.number();
    else if (type === "bytes" && wire === wireBytes) values[place] = reader.bytes();
    else if (typeof type === "function" && wire === wireBytes) values[place] = type(reader);
    else reader.skipUnknown(tag, types.length);
  }
  return values;
}

/** The type of a field that has at most `bytesMax` bytes of text. */
export function textField(bytesMax: number): (reader: ProtoReader) => string {
  return (reader) => readText(reader, bytesMax);
}

/** Reads a field of text. Throws `malformed` if it is longer than `bytesMax` bytes, or not UTF-8. */
export function readText(reader: ProtoReader, bytesMax: number): string {
  const bytes = reader.bytes();
  if (bytes.length > bytesMax) throw malformed(`the text exceeds ${bytesMax} bytes`);
  return decodeUtf8(bytes);
}
