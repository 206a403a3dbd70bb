import { type Bytes, type ByteString, byteStringOf } from "@quorate/store";

/** JSON in ASCII, which is its own UTF-8. */
export function jsonOf(value: unknown): ByteString {
  return JSON.stringify(value).replaceAll(/[\u0080-\uffff]/g, escaped);
}

/** `text` in quotation marks, without what a terminal would obey, or what ends a line or turns it around. */
export function quoted(text: string): string {
  return JSON.stringify(text).replaceAll(/[\p{Cc}\u2028-\u202e\u2066-\u2069]/gu, escaped);
}

/** What `jsonOf` has made; undefined if it is no JSON. */
export function parsed(value: Bytes): unknown {
  try {
    return JSON.parse(byteStringOf(value));
  } catch {
    return undefined;
  }
}

function escaped(unit: string): string {
  return `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;
}
