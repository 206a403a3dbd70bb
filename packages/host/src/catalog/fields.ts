import { RaftError } from "@quorate/core";
import { ByteReader, encodeUtf8 } from "@quorate/wire";

/** A number, text, or a list of numbers. */
export type Field = number | string | readonly number[];

/** The first byte of every command and snapshot of the catalog. */
const version = 1;

/** The version, followed by `fields`. */
export function encodeFields(fields: readonly Field[]): Uint8Array {
  const bytes = [version];
  const write = (value: number): void => {
    let rest = value;
    for (; rest > 0x7f; rest = Math.floor(rest / 0x80)) bytes.push((rest % 0x80) + 0x80);
    bytes.push(rest);
  };
  for (const field of fields) {
    if (typeof field === "number") write(field);
    else if (typeof field === "string") {
      const text = encodeUtf8(field, Number.POSITIVE_INFINITY);
      write(text.length);
      bytes.push(...text);
    } else {
      write(field.length);
      for (const value of field) write(value);
    }
  }
  return Uint8Array.from(bytes);
}

/** The error for bytes that break the format of the catalog. */
export function malformed(problem: string): RaftError {
  return new RaftError("malformed", `the catalog cannot be read: ${problem}`);
}

/** Returns a reader of the fields that `encodeFields` wrote. Throws `malformed` or `unsupported_version`. */
export function openFields(bytes: Uint8Array): ByteReader {
  const reader = new ByteReader(bytes, { malformed });
  const found = reader.number();
  if (found === version) return reader;
  throw new RaftError(
    "unsupported_version",
    `the catalog has format ${found}, and this version knows only ${version}: upgrade this host`,
  );
}
