import { type Bytes, compareBytes } from "@quorate/store";
import { invalid } from "./checks.ts";
import type { StorePlatform } from "./platform.ts";

const beyondAscii = /[\u0080-\uffff]/;

/** The UTF-8 of `text`. Throws `invalid_argument` if it has none. */
export function utf8Of(platform: Pick<StorePlatform, "encodeText">, text: string): Bytes {
  if (!beyondAscii.test(text)) return text;
  if (!text.isWellFormed()) {
    throw invalid("text has half of a surrogate pair, which UTF-8 cannot hold: cut it elsewhere");
  }
  return platform.encodeText(text);
}

/** The text of `bytes`; undefined if they are not UTF-8. */
export function textOf(platform: StorePlatform, bytes: Bytes): string | undefined {
  if (typeof bytes === "string" && !beyondAscii.test(bytes)) return bytes;
  const text = platform.decodeText(bytes);
  const isExact = !text.includes("\ufffd") || compareBytes(platform.encodeText(text), bytes) === 0;
  return isExact ? text : undefined;
}
