import { RaftError } from "@quorate/core";
import { ByteReader, encodeUtf8 } from "@quorate/wire";

/** A number, text, or a list of numbers. */
export type Field = number | string | readonly number[];

/** The first byte of a command or a snapshot is its version. Only one that mentions a restore has version 2. */
const versions = { plain: 1, withRestores: 2 };

/** The version, followed by `fields`. */
export function encodeFields(fields: readonly Field[], hasRestores = false): Uint8Array {
  const bytes = [hasRestores ? versions.withRestores : versions.plain];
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
export function openFields(bytes: Uint8Array): { reader: ByteReader; hasRestores: boolean } {
  const reader = new ByteReader(bytes, { malformed });
  const found = reader.number();
  const hasRestores = found === versions.withRestores;
  if (hasRestores || found === versions.plain) return { reader, hasRestores };
  throw new RaftError(
    "unsupported_version",
    `the catalog has format ${found}, and this version knows only 1 and 2: upgrade this host`,
  );
}
