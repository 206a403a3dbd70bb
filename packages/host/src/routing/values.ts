// Queries, answers and what queries throw, on their way between hosts.

import { ignoreError, isError, messageOf, RaftError } from "@quorate/core";
import type { ValueBytes } from "../api/ports.ts";

const builtIns = [TypeError, RangeError, SyntaxError, ReferenceError, EvalError, URIError];

/** The bytes of `value`, which is `what`. Throws `invalid_argument`. */
export function encodeValue(values: ValueBytes, what: string, value: unknown): Uint8Array {
  try {
    return values.encode(value);
  } catch (cause) {
    const reason = `${what} must be plain data, since it goes to another host: ${messageOf(cause)}`;
    throw new RaftError("invalid_argument", reason, { cause });
  }
}

/** What a query threw. Of an error, its name and message cross, and the fields that are plain data. */
export function encodeThrown(values: ValueBytes, thrown: unknown): Uint8Array {
  const crosses = (value: unknown): boolean => {
    try {
      values.encode(value);
      return true;
    } catch (error) {
      ignoreError(error);
      return false;
    }
  };
  if (!isError(thrown)) return values.encode([crosses(thrown) ? thrown : String(thrown)]);
  const fields = Object.entries(thrown).filter(crosses);
  return values.encode([thrown.message, thrown.name, Object.fromEntries(fields)]);
}

/** The items of an encoded list; none for any other value. */
export function decodeList(values: ValueBytes, bytes: Uint8Array): readonly unknown[] {
  const list = values.decode(bytes);
  return Array.isArray(list) ? list : [];
}

/** What to throw for `bytes`. */
export function decodeThrown(values: ValueBytes, bytes: Uint8Array): unknown {
  const [value, name, fields] = decodeList(values, bytes);
  if (typeof value !== "string" || typeof name !== "string") return value;
  const error = new (builtIns.find((known) => known.name === name) ?? Error)(value);
  const field = { configurable: true, writable: true };
  Object.defineProperty(error, "name", { ...field, value: name });
  for (const [key, given] of Object.entries(fields ?? {})) {
    Object.defineProperty(error, key, { ...field, enumerable: true, value: given });
  }
  return error;
}
