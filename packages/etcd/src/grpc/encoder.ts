// The generated code only describes messages. Encoded by the library's `toBinary` instead, the answer to a
// put takes twice the processor time, one with a key or an event 2.6 to 4.6 times, and 1,000 keys 1.3 to 2.7
// times. No benchmark repeats that comparison. This encoder reads the generated descriptions, and is tested
// to give the bytes of `@bufbuild/protobuf`.
import type { DescMessage } from "@bufbuild/protobuf";
import type { Notation, Chunks } from "../calls/long-answer.ts";
import type { Answer } from "../calls/methods.ts";
import { hasLength, prefixBytes } from "./messages.ts";

/** What has to be known about a field. Those of a message are listed from the last to the first. */
interface Field {
  readonly name: string;
  /** The name of the choice that it is a case of. */
  readonly choice: string | undefined;
  readonly tag: number;
  /** The fields of the nested message, if this field holds a message. */
  readonly fields: readonly Field[];
}

const fieldsBySchema = new Map<DescMessage, readonly Field[]>();
const usualBuffer = Buffer.allocUnsafeSlow(64 * 1024);
const halves = new DataView(new ArrayBuffer(8));

// A message is written from its end, so that each length is known when its turn comes.
let buffer = usualBuffer;
let at = 0;

/** Encodes an answer, with the prefix of gRPC. */
export function encodeAnswer(schema: DescMessage, answer: Answer): Buffer {
  buffer = usualBuffer;
  at = buffer.length;
  putMessage(fieldsOf(schema), answer);
  const length = written();
  reserve(prefixBytes);
  buffer[at] = 0;
  buffer.writeUInt32BE(length, at + 1);
  const bytes = Buffer.allocUnsafe(written());
  buffer.copy(bytes, 0, at);
  buffer = usualBuffer;
  return bytes;
}

/** Protocol buffers, in which fields simply follow one another. */
export const protobufNotation: Notation = {
  message: (schema, answer) => encodeAnswer(schema, answer).subarray(prefixBytes),
  items: ({ parent, localName }, items) => protobufNotation.message(parent, { [localName]: items }),
  item({ number }, message) {
    buffer = usualBuffer;
    at = buffer.length;
    putNumber(lengthOf(message), 0);
    putNumber(number * 8 + 2, 0);
    return [Buffer.from(buffer.subarray(at)), ...message];
  },
  extended: (message, _, items) => [message, ...items.flat()],
};

/** A message in chunks, with the prefix of gRPC. */
export function withPrefix(message: Chunks): Chunks {
  const prefix = Buffer.alloc(prefixBytes);
  prefix.writeUInt32BE(lengthOf(message), 1);
  return [prefix, ...message];
}

function lengthOf(chunks: Chunks): number {
  return chunks.reduce((sum, { length }) => sum + length, 0);
}

function fieldsOf(schema: DescMessage): readonly Field[] {
  const known = fieldsBySchema.get(schema);
  if (known !== undefined) return known;
  const fields: Field[] = [];
  // Before it is filled, since the answer to a transaction can hold another.
  fieldsBySchema.set(schema, fields);
  for (const field of schema.fields.toSorted((a, b) => b.number - a.number)) {
    fields.push({
      name: field.localName,
      choice: field.oneof?.localName,
      tag: field.number * 8 + (hasLength(field) ? 2 : 0),
      fields: field.message === undefined ? [] : fieldsOf(field.message),
    });
  }
  return fields;
}

function putMessage(fields: readonly Field[], message: Answer): void {
  for (const field of fields) {
    const value = message[field.choice ?? field.name];
    if (!value) continue;
    if (field.choice !== undefined) {
      if (isMessage(value) && value["case"] === field.name) putField(field, value["value"]);
    } else if (Array.isArray(value)) {
      for (let place = value.length - 1; place >= 0; place--) putField(field, value[place]);
    } else if (!(value instanceof Uint8Array) || value.length > 0) {
      putField(field, value);
    }
  }
}

function putField({ tag, fields }: Field, value: unknown): void {
  if (typeof value === "bigint") {
    halves.setBigUint64(0, value);
    putNumber(halves.getUint32(4), halves.getUint32(0));
  } else if (typeof value === "number" || typeof value === "boolean") {
    putNumber(Number(value), 0);
  } else {
    const before = written();
    if (value instanceof Uint8Array) putBytes(value);
    else if (typeof value === "string") putBytes(Buffer.from(value));
    else if (isMessage(value)) putMessage(fields, value);
    putNumber(written() - before, 0);
  }
  putNumber(tag, 0);
}

function putBytes(bytes: Uint8Array): void {
  reserve(bytes.length);
  buffer.set(bytes, at);
}

/** Seven bits to a byte, the lowest first. */
function putNumber(low: number, high: number): void {
  const bitCount = high === 0 ? 32 - Math.clz32(low | 1) : 64 - Math.clz32(high);
  const length = Math.ceil(bitCount / 7);
  reserve(length);
  for (let place = 0; place < length - 1; place++) {
    buffer[at + place] = low | 0x80;
    low = (low >>> 7) | (high << 25);
    high >>>= 7;
  }
  buffer[at + length - 1] = low;
}

/** Moves back by `length` bytes. */
function reserve(length: number): void {
  if (at < length) {
    const larger = Buffer.allocUnsafeSlow(2 * buffer.length + length);
    const start = larger.length - written();
    buffer.copy(larger, start, at);
    buffer = larger;
    at = start;
  }
  at -= length;
}

function written(): number {
  return buffer.length - at;
}

function isMessage(value: unknown): value is Answer {
  return typeof value === "object";
}
