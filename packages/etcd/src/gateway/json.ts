// This uses no shape of `decodeJson`. It is protobuf's mapping to JSON, which the generated schemas define,
// and it arrives as a stream of objects.
import {
  create,
  type DescMessage,
  fromJsonString,
  type JsonValue,
  type Message,
  toJson,
} from "@bufbuild/protobuf";
import { messageOf, shortened } from "@quorate/core";
import { Code, EtcdError, etcdError } from "../api/errors.ts";
import type { Notation } from "../calls/long-answer.ts";
import { type Answer, fieldCountMax } from "../calls/methods.ts";

const quote = 0x22;
const backslash = 0x5c;
const open = 0x7b;
const close = 0x7d;
const comma = 0x2c;

/** Cuts a body into the objects that follow one another in it. */
export class ObjectReader {
  readonly #bytesMax: number;
  /** The beginning of the next object, a character for each byte. */
  #part = "";
  #depth = 0;
  #fieldCount = 0;
  #isInText = false;
  #isEscaped = false;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** How much of the next object has arrived. */
  get partBytes(): number {
    return this.#part.length;
  }

  /** Passes on each object that `chunk` completes, until `take` returns false. Throws an `EtcdError`. */
  read(chunk: Buffer, take: (json: string) => boolean): void {
    let start = 0;
    for (let at = 0; at < chunk.length; at++) {
      const byte = chunk[at] ?? 0;
      if (this.#depth === 0 && byte !== open) {
        if (byte > 0x20) {
          throw new EtcdError(Code.invalidArgument, "a request is an object of JSON");
        }
        start = at + 1;
      } else if (this.#ends(byte)) {
        this.#keep(chunk, start, at + 1);
        const json = Buffer.from(this.#part, "latin1").toString();
        this.#part = "";
        this.#fieldCount = 0;
        start = at + 1;
        if (!take(json)) return;
      }
    }
    this.#keep(chunk, start, chunk.length);
  }

  /** Follows one more byte, and tells whether it is the last of an object. */
  #ends(byte: number): boolean {
    if (this.#isEscaped) this.#isEscaped = false;
    else if (byte === quote) this.#isInText = !this.#isInText;
    else if (this.#isInText) this.#isEscaped = byte === backslash;
    else if (byte === open) this.#depth += 1;
    else if (byte === close) this.#depth -= 1;
    else if (byte === comma && ++this.#fieldCount >= fieldCountMax) {
      throw etcdError("tooManyOperations");
    }
    return this.#depth === 0;
  }

  #keep(chunk: Buffer, start: number, end: number): void {
    this.#part += chunk.toString("latin1", start, end);
    if (this.#part.length <= this.#bytesMax) return;
    const text = `grpc: received message larger than max (${this.#part.length} vs. ${this.#bytesMax})`;
    throw new EtcdError(Code.resourceExhausted, text);
  }
}

/** Parses a request. Fields have either of their names; unknown ones are ignored. Throws an `EtcdError`. */
export function parseRequest(schema: DescMessage, json: string): Message {
  try {
    // Ids come as numbers too, and have more digits than a double holds.
    const exact = json.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|[-\d][\d.eE+-]*/gs, (word) =>
      /^-?\d{16,}$/.test(word) ? `"${word}"` : word,
    );
    return fromJsonString(schema, exact, { ignoreUnknownFields: true });
  } catch (error) {
    const reason = messageOf(error);
    throw new EtcdError(Code.invalidArgument, shortened(reason));
  }
}

/** An answer as JSON: without what is not set, with numbers of 64 bits as text, and bytes in base64. */
export function jsonOf(schema: DescMessage, answer: Answer): JsonValue {
  return toJson(schema, create(schema, answer), { useProtoFieldName: true });
}

/** JSON, in which a field is added before the closing brace. */
export const jsonNotation: Notation = {
  message: (schema, answer) => Buffer.from(JSON.stringify(jsonOf(schema, answer))),
  items({ parent, localName }, items) {
    const text = JSON.stringify(jsonOf(parent, { [localName]: items }));
    return Buffer.from(text.slice(text.indexOf("[") + 1, text.lastIndexOf("]")));
  },
  item: (_, message) => message,
  extended(message, { name, fieldKind }, items) {
    const [before, after] = fieldKind === "list" ? ["[", "]"] : ["", ""];
    const start = `${message.length > "{}".length ? "," : ""}"${name}":${before}`;
    const separated = items.flatMap((item, at) => [Buffer.from(at === 0 ? start : ","), ...item]);
    return [message.subarray(0, -1), ...separated, Buffer.from(`${after}}`)];
  },
};
