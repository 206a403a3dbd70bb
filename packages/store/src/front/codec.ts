import { RaftError, shown } from "@quorate/core";
import { type ArgumentSchema, issuesText } from "@quorate/runtime";
import { byteArrayOf, type Bytes } from "../model/bytes.ts";
import { invalid } from "./checks.ts";
import type { StorePlatform } from "./platform.ts";
import { textOf, utf8Of } from "./text.ts";

/** Turns values into bytes and back. Either function may throw to refuse a value. */
export interface ValueCodec<Value> {
  /** A string stands for its UTF-8. */
  encode(value: Value): Uint8Array | string;
  decode(bytes: Uint8Array): Value;
}

/** All ways to say how values are stored. */
export type ValueFormat = "json" | "text" | "bytes" | ValueCodec<unknown> | ArgumentSchema;

/** A codec for the bytes of a raw store. What it returns shares no memory with what it is given. */
export interface Codec {
  encode(value: unknown): Bytes;
  decode(bytes: Bytes): unknown;
}

/** The codec for `format`. Throws `invalid_argument`. */
export function codecOf(platform: StorePlatform, format: ValueFormat): Codec {
  if (format === "json") return jsonCodec(platform);
  if (format === "text") return textCodec(platform);
  if (format === "bytes") return { encode: (value) => ownBytes(platform, value), decode: ownArray };
  if ((typeof format === "object" && format !== null) || typeof format === "function") {
    // Schemas come first: those of Zod also have `encode` and `decode`, with another meaning.
    if ("~standard" in format) return schemaCodec(jsonCodec(platform), format);
    if (typeof format.encode === "function" && typeof format.decode === "function") {
      return {
        encode: (value) => ownBytes(platform, format.encode(value)),
        decode: (bytes) => format.decode(ownArray(bytes)),
      };
    }
  }
  throw invalid(
    `as takes "json", "text", "bytes", a schema or { encode, decode }: got ${shown(format)}`,
  );
}

function ownBytes(platform: StorePlatform, value: unknown): Bytes {
  if (typeof value === "string") return utf8Of(platform, value);
  if (value instanceof Uint8Array) return new Uint8Array(value);
  throw invalid(`bytes must be a Uint8Array or a string: got ${shown(value)}`);
}

function ownArray(bytes: Bytes): Uint8Array {
  return typeof bytes === "string" ? byteArrayOf(bytes) : new Uint8Array(bytes);
}

function wholeText(platform: StorePlatform, bytes: Bytes): string {
  const text = textOf(platform, bytes);
  if (text !== undefined) return text;
  throw new RaftError("malformed", 'it is not UTF-8: use store.as("bytes")');
}

function textCodec(platform: StorePlatform): Codec {
  return {
    encode(value) {
      if (typeof value !== "string") throw invalid(`text must be a string: got ${shown(value)}`);
      return utf8Of(platform, value);
    },
    decode: (bytes) => wholeText(platform, bytes),
  };
}

function jsonCodec(platform: StorePlatform): Codec {
  return {
    encode(value) {
      const lost = lostInJson(value);
      if (lost !== undefined) throw invalid(`JSON cannot hold ${lost}`);
      return utf8Of(platform, JSON.stringify(value));
    },
    decode(bytes): unknown {
      const text = wholeText(platform, bytes);
      try {
        return JSON.parse(text);
      } catch {
        // The parser's message quotes the value, which may be a secret.
        throw new RaftError(
          "malformed",
          'it is not JSON: use store.as("text") or store.as("bytes")',
        );
      }
    },
  };
}

/** What `value` is and what to do, if it would come back from JSON as something else. */
function lostInJson(value: unknown): string | undefined {
  if (typeof value === "string" || typeof value === "boolean" || value === null) return undefined;
  if (typeof value === "number") return Number.isFinite(value) ? undefined : String(value);
  if (value === undefined) return "undefined: put null, or delete the key";
  const tag = Object.prototype.toString.call(value);
  if (tag === "[object Object]" || tag === "[object Array]") return undefined;
  if (value instanceof Uint8Array) return 'bytes: use store.as("bytes")';
  if (value instanceof Promise) return "a promise: await it";
  return `this ${tag.slice(8, -1)}: convert it to plain data, or use store.as({ encode, decode })`;
}

function schemaCodec(json: Codec, schema: ArgumentSchema): Codec {
  const decode = (bytes: Bytes): unknown => {
    const validated = schema["~standard"].validate(json.decode(bytes));
    if (validated instanceof Promise) {
      validated.catch(() => {});
      throw invalid("the schema is asynchronous: give the store one that is not");
    }
    if (validated.issues === undefined) return validated.value;
    throw new RaftError("malformed", issuesText(validated.issues), { cause: validated.issues });
  };
  return {
    encode(value) {
      const bytes = json.encode(value);
      // What counts is that readers will accept it, after its way through JSON.
      decode(bytes);
      return bytes;
    },
    decode,
  };
}
