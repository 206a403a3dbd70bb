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

/**
 * V8 needs quadratic time for numeric keys that have one hash. It hashes only the low 64 bits of a bigint, so this
 * many keys of a call may share those. Keys can also be chosen to collide, which only the time can show: this is
 * many times what the largest body takes, in milliseconds of the processor.
 */
const collisions = { countMax: 256, msMax: 250 };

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
    return decodeData(bytes, 0, newKeyCheck());
  } catch (cause) {
    if (cause instanceof ApiError) throw cause;
    throw new ApiError("invalid_argument", `the arguments cannot be read: ${messageOf(cause)}`);
  }
}

/** Returns a function for each key in the arguments of one call, which throws `too_large` if too many collide. */
function newKeyCheck(): (key: unknown) => void {
  const counts = new Map<string, number>();
  let [keyCount, began]: [number, NodeJS.CpuUsage | undefined] = [0, undefined];
  return (key) => {
    if (typeof key !== "bigint" && typeof key !== "number") return;
    let isTooMuch =
      ++keyCount % 256 === 0 &&
      process.cpuUsage((began ??= process.cpuUsage())).user > 1000 * collisions.msMax;
    if (typeof key === "bigint" && BigInt.asIntN(65, key) !== key) {
      const low = String(BigInt.asUintN(64, key));
      counts.set(low, (counts.get(low) ?? 0) + 1);
      isTooMuch ||= (counts.get(low) ?? 0) > collisions.countMax;
    }
    if (isTooMuch) {
      throw new ApiError(
        "too_large",
        "too many keys of a Map or a Set have the same hash: send them as strings, or in an array",
      );
    }
  };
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
