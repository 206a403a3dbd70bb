import { isUtf8 } from "node:buffer";

/** What a terminal would obey instead of showing it, and what ends a line or turns it around. */
const controls = /[\p{Cc}\u2028-\u202e\u2066-\u2069]/gu;
const escapes: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

/** `given` as a field of one line: text as it is, and anything else as `$'…'`, which a shell can read. */
export function printable(given: Buffer | string): string {
  const bytes = typeof given === "string" ? Buffer.from(given) : given;
  const encoding = isUtf8(bytes) ? "utf8" : "latin1";
  const text = bytes.toString(encoding);
  const hidden = encoding === "utf8" ? controls : /[^ -~]/g;
  if (text.search(hidden) < 0 && !text.startsWith("$'")) return text;
  const escape = (letter: string): string =>
    escapes[letter] ?? Buffer.from(letter, encoding).toString("hex").replaceAll(/../g, "\\x$&");
  return `$'${text.replaceAll(/['\\]/g, "\\$&").replaceAll(hidden, escape)}'`;
}

/** Like `printable`, but text may have tabs and several lines. */
export function printableLines(bytes: Buffer): string {
  const text = bytes.toString();
  const isText = isUtf8(bytes) && text.replaceAll(/\t|\r?\n/g, "").search(controls) < 0;
  return isText ? text : printable(bytes);
}

/** `value` as a line of JSON, without the control characters that JSON would allow. */
export function printableJson(value: unknown): string {
  return JSON.stringify(value).replaceAll(controls, (letter) => {
    return `\\u${letter.charCodeAt(0).toString(16).padStart(4, "0")}`;
  });
}
