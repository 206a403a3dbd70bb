import { escaped } from "@quorate/core";
import { type Bytes, type ByteString, byteStringOf } from "@quorate/store";
import { decodeJson, type Shape } from "@quorate/wire";

/**
 * Serializes `value` as JSON with only ASCII characters, so that the string is also its own UTF-8
 * encoding.
 */
export function jsonOf(value: unknown): ByteString {
  return JSON.stringify(value).replaceAll(/[\u0080-\uffff]/g, escaped);
}

/** Decodes the value of a key, which anybody may have written. Returns undefined unless it has `shape`. */
export function parsed<Value>(value: Bytes, shape: Shape<Value>): Value | undefined {
  return decodeJson(byteStringOf(value), "the value", shape, () => undefined);
}
