import { ignoreError, RaftError, shown } from "@quorate/core";
import { type ArgumentSchema, issuesText } from "@quorate/runtime";
import { byteArrayOf, type Bytes, storedValueBytesMax } from "@quorate/store";
import { invalid } from "./checks.ts";
import { type JsonLoss, jsonLossIn, lossOfClass, tagOf } from "./json-loss.ts";
import type { StorePlatform } from "./platform.ts";
import { textOf, utf8Of } from "./text.ts";

/**
 * Turns values into bytes and back. Either function may throw to refuse a value. The call then fails, but
 * in a list, a watch or a mirror only that key is affected. Both are synchronous.
 */
export interface ValueCodec<Value> {
  /** Encodes a value. A string that is returned is stored as UTF-8. */
  encode(value: Value): Uint8Array | string;
  /** Decodes the stored bytes of a value. */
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
  if (value instanceof Uint8Array) {
    // The store is going to refuse a longer value, so that needs no copy.
    return value.length > storedValueBytesMax ? value : new Uint8Array(value);
  }
  throw invalid(`bytes must be a Uint8Array or a string: got ${shown(value)}`);
}

function ownArray(bytes: Bytes): Uint8Array {
  return typeof bytes === "string" ? byteArrayOf(bytes) : new Uint8Array(bytes);
}

function wholeText(platform: StorePlatform, bytes: Bytes): string {
  const text = textOf(platform, bytes);
  if (text !== undefined) return text;
  throw new RaftError("malformed", `it is not UTF-8: use ${readersOf(bytes, 'store.as("bytes")')}`);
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

/** JSON, for a value that has no other format to turn to. */
export function onlyJsonCodec(platform: StorePlatform): Codec {
  return jsonCodec(platform, () => "convert it to plain data");
}

function jsonCodec(platform: StorePlatform, remedyFor = otherFormat): Codec {
  return {
    encode(value) {
      if (value === undefined) {
        throw invalid("JSON cannot hold undefined: put null, or delete the key");
      }
      const loss = lossOfWhole(value) ?? jsonLossIn(value);
      if (loss !== undefined) {
        const where = loss.path === "" ? "" : ` at value${loss.path}`;
        const remedy = loss.what === "a Promise" ? "await it" : remedyFor(loss);
        throw invalid(`JSON cannot hold ${loss.what}${where}: ${remedy}`);
      }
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
          `it is not JSON: use ${readersOf(bytes, 'store.as("text") or store.as("bytes")')}`,
        );
      }
    },
  };
}

/** The value itself must come back as what it was: `toJSON` counts only inside it. */
function lossOfWhole(value: unknown): JsonLoss | undefined {
  if (typeof value === "function") return { what: "a function", path: "", isStructured: false };
  if (typeof value === "bigint") return { what: "a bigint", path: "", isStructured: true };
  if (typeof value !== "object" || value === null) return undefined;
  const tag = tagOf(value);
  return tag === "Object" || tag === "Array" ? undefined : lossOfClass(tag);
}

function otherFormat(loss: JsonLoss): string {
  if (loss.what === "a Uint8Array" && loss.path === "") return 'use store.as("bytes")';
  return loss.isStructured
    ? 'import { structured } from "quorate", and use store.as(structured)'
    : "convert it to plain data, or use store.as({ encode, decode })";
}

/** Whether the codec `structured` may have written `bytes`: it begins with a control character. */
export function isStructured(bytes: Bytes): boolean {
  return (typeof bytes === "string" ? bytes.charCodeAt(0) : (bytes[0] ?? NaN)) < 0x20;
}

/** How to read `bytes`, which are not what they were taken for. */
function readersOf(bytes: Bytes, others: string): string {
  return isStructured(bytes) ? `store.as(structured) if that wrote it, or ${others}` : others;
}

function schemaCodec(json: Codec, schema: ArgumentSchema): Codec {
  const decode = (bytes: Bytes): unknown => {
    const validated = schema["~standard"].validate(json.decode(bytes));
    if (validated instanceof Promise) {
      validated.catch(ignoreError);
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
