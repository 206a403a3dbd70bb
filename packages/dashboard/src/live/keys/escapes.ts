import { byteOf, type Bytes, hexOf, textOf, utf8Of } from "./bytes.ts";

/**
 * What would make two keys look alike, or reorder what is around it. Joiners, variation selectors and tags
 * stay after a character that is not ASCII, and in a keycap, since emoji and some scripts are written with them.
 */
const hiddenInKey =
  /(?!(?<=\P{ASCII})[\p{Join_Control}\p{Variation_Selector}\u{e0020}-\u{e007f}]|\ufe0f\u20e3)[\p{C}\p{Default_Ignorable_Code_Point}]|(?![ \u3000])\p{Z}|^\s|\s$/gu;
/** What a text field would change, or not show. Joiners stay, for emoji and scripts that need them. */
const hiddenInValue = /(?![\n\t])[\p{Cc}\p{Bidi_Control}\u200b\u2028\u2029\ufeff]/gu;
/** A backslash, what may be one character of several bytes, or a byte that is none. */
const notAscii =
  /\\|[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[\x80-\xff]/g;

function escapes(bytes: Bytes): string {
  return bytes.replaceAll(/./gs, (byte) => `\\x${hexOf(byte)}`);
}

function spelled(bytes: Bytes, hidden: RegExp): string {
  return bytes
    .replaceAll(notAscii, (part) => (part === "\\" ? "\\\\" : (textOf(part) ?? escapes(part))))
    .replaceAll(hidden, (character) => escapes(utf8Of(character)));
}

/** Bytes as a field holds them. */
export interface Typed {
  readonly text: string;
  /** Whether `text` is spelled with escapes, and not plain. */
  readonly isSpelled: boolean;
}

/** The bytes that a field stands for. */
export function bytesOf({ text, isSpelled }: Typed): Bytes {
  return isSpelled ? unspelled(text) : utf8Of(text);
}

/**
 * A key as one line. Visible text stays as it is. Any other key is spelled, with `\xNN` for each byte that is
 * no visible text, and `\\` for a backslash.
 */
export function typedKey(key: Bytes): Typed {
  const text = textOf(key);
  return text?.search(hiddenInKey) === -1
    ? { text, isSpelled: false }
    : { text: spelled(key, hiddenInKey), isSpelled: true };
}

/**
 * Spells a value with `\xNN` for each byte that is no visible text, and `\\` for a backslash. Line
 * feeds and tabs stand for themselves.
 */
export function spelledValue(value: Bytes): string {
  return spelled(value, hiddenInValue);
}

/** A text that is only read, with `\xNN` for what would not show, or reorder the text around it. */
export function visibleText(text: string): string {
  return text.replaceAll(hiddenInValue, (character) => escapes(utf8Of(character)));
}

/** The bytes that are spelled so. A backslash that begins no escape stands for itself. */
function unspelled(text: string): Bytes {
  return utf8Of(text).replaceAll(/\\(?:\\|x([\da-fA-F]{2}))/g, (_, hex?: string) =>
    hex === undefined ? "\\" : byteOf(hex),
  );
}

/** `value` as text, if a text field shows all of it and gives it back unchanged. */
export function plainText(value: Bytes): string | undefined {
  const text = textOf(value);
  return text?.search(hiddenInValue) === -1 ? text : undefined;
}

/** Whether `value` is JSON, which is what `store.get` expects unless it is given another format. */
export function isJson(value: Bytes): boolean {
  try {
    JSON.parse(textOf(value) ?? "");
    return true;
  } catch {
    return false;
  }
}

/** How far JSON is indented at most, which keeps deep nesting from multiplying its size. */
const depthMax = 16;

/** `value` as indented JSON; undefined if it is none. Numbers, escapes and repeated names stay as written. */
export function indentedJson(value: Bytes): string | undefined {
  if (!isJson(value)) return undefined;
  const text = textOf(value) ?? "";
  let depth = 0;
  const line = (): string => `\n${"  ".repeat(Math.min(depth, depthMax))}`;
  return text
    .replaceAll(/"[^"\\]*(?:\\.[^"\\]*)*"|\[\s*\]|\{\s*\}|[[\]{},:]|\s+/g, (part) => {
      if (part.startsWith('"')) return part;
      if (part === "[" || part === "{") depth += 1;
      else if (part === "]" || part === "}") {
        depth -= 1;
        return line() + part;
      } else if (part !== ",") return part === ":" ? ": " : part.replaceAll(/\s/g, "");
      return part + line();
    })
    .replaceAll(hiddenInValue, (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/** `value` in lines of `width` bytes: their offset, their digits, and those that are visible ASCII. */
export function hexDump(value: Bytes, width: number): string {
  const lines: string[] = [];
  for (let at = 0; at < value.length; at += width) {
    const part = value.slice(at, at + width);
    const digits = part.replaceAll(/./gs, (byte) => `${hexOf(byte)} `).padEnd(3 * width);
    lines.push(`${at.toString(16).padStart(5, "0")}  ${digits} ${part.replaceAll(/[^ -~]/g, ".")}`);
  }
  return lines.join("\n");
}
