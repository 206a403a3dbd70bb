// The arguments and results of remote calls, in the encoding of typed state or in JSON.
import { ApiError } from "@quorate/client";
import type { SentCall } from "@quorate/client/internal";
import { isError, messageOf } from "@quorate/core";
import { contentsOf, decodeData, decodeTypedResult, isObject, kindOf } from "@quorate/typed";

/** The longest body of a request, in bytes. */
export const bodyBytesMax: number = 1024 * 1024;
/** How deeply arguments may be nested. Schemas and commands often recurse. */
const depthMax = 32;
/** An object that occurs twice is sent once. Written out, the arguments may be this many times as large. */
const growthMax = 16;

/** The arguments of `call`, within the limits. Throws `invalid_argument` or `too_large`. */
export function decodeArguments({ args: sent }: SentCall): readonly unknown[] {
  const args = sent instanceof Uint8Array ? decoded(sent) : sent;
  if (!Array.isArray(args)) throw new ApiError("invalid_argument", "the arguments must be a list");
  let bytesLeft = sent instanceof Uint8Array ? 4096 + growthMax * sent.length : Infinity;
  const visit = (value: unknown, depth: number): void => {
    bytesLeft -= 1 + lengthOf(value);
    if (bytesLeft < 0) {
      throw new ApiError("too_large", "the arguments repeat their objects too often");
    }
    if (!isObject(value)) return;
    if (depth > depthMax) {
      throw new ApiError("too_large", `the arguments are nested more than ${depthMax} levels deep`);
    }
    for (const item of contentsOf(value, kindOf(value))) visit(item, depth + 1);
  };
  visit(args, 0);
  return args;
}

function lengthOf(value: unknown): number {
  if (typeof value === "bigint") return value.toString(16).length;
  return typeof value === "string" || value instanceof Uint8Array ? value.length : 0;
}

function decoded(bytes: Uint8Array): unknown {
  try {
    return decodeData(bytes);
  } catch (cause) {
    throw new ApiError("invalid_argument", `the arguments cannot be read: ${messageOf(cause)}`);
  }
}

/** The result in `bytes`, in the form in which `call` was sent: the status of an answer, and its body. */
export function resultFor(call: SentCall, bytes: Uint8Array): { status: number; json: string } {
  if (call.args instanceof Uint8Array) {
    return { status: 200, json: JSON.stringify({ data: bytes.toBase64() }) };
  }
  const { isThrown, value } = decodeTypedResult(bytes, new Map());
  if (!isThrown) return { status: 200, json: jsonOf({ result: value ?? null }) };
  const thrown = isError(value)
    ? { name: value.name, message: value.message, fields: value }
    : { value };
  return { status: 422, json: jsonOf({ code: "thrown", outcome: "not-applied", ...thrown }) };
}

/** Throws `TypeError` for a value that contains itself. */
function jsonOf(body: object): string {
  return JSON.stringify(body, (_, value: unknown) => {
    if (value instanceof Map || value instanceof Set) return Array.from<unknown>(value);
    if (value instanceof Uint8Array) return value.toBase64();
    return typeof value === "bigint" ? String(value) : value;
  });
}
