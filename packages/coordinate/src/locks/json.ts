import { escaped } from "@quorate/core";
import { type Bytes, type ByteString, byteStringOf } from "@quorate/store";

/** JSON in ASCII, which is its own UTF-8. */
export function jsonOf(value: unknown): ByteString {
  return JSON.stringify(value).replaceAll(/[\u0080-\uffff]/g, escaped);
}

/** What `jsonOf` has made; undefined if it is no JSON. */
export function parsed(value: Bytes): unknown {
  try {
    return JSON.parse(byteStringOf(value));
  } catch {
    return undefined;
  }
}
