import { RaftError } from "@quorate/core";
import { encodeUtf8 } from "@quorate/wire";

/** Returns `given` as bytes, and a string as UTF-8. For other values, returns an error about `name`. */
export function bytesOf(name: string, given: unknown): Uint8Array | RaftError {
  if (given instanceof Uint8Array) return given;
  if (typeof given === "string") return encodeUtf8(given, Number.POSITIVE_INFINITY);
  return new RaftError("invalid_argument", `${name} must be a Uint8Array or a string`);
}
