import { RaftError } from "@quorate/core";
import { decodeUtf8, encodeUtf8 } from "@quorate/wire";

/** The answer to the call `listCommands`: a JSON array of strings, in UTF-8. */
export function encodeCommandNames(names: Iterable<string>): Uint8Array {
  return encodeUtf8(JSON.stringify([...names]), Number.POSITIVE_INFINITY);
}

/** Throws `malformed`. */
export function decodeCommandNames(bytes: Uint8Array): ReadonlySet<string> {
  const names = parsed(decodeUtf8(bytes));
  if (Array.isArray(names) && names.every((name) => typeof name === "string")) {
    return new Set(names);
  }
  throw new RaftError("malformed", "the names of commands are a JSON array of strings");
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
