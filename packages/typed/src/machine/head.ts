import { RaftError } from "@quorate/core";

/** The length of what commands and snapshots begin with, in every format. */
export const headBytes = 3;

/** `QT`, and the number of the format. */
export function headOf(format: number): Uint8Array {
  return Uint8Array.of(0x51, 0x54, format);
}

/** The format that the head of `bytes` names; 0 if they have none. */
export function formatOf(bytes: Uint8Array): number {
  return bytes[0] === 0x51 && bytes[1] === 0x54 ? (bytes[2] ?? 0) : 0;
}

/**
 * Returns the format that the head of `bytes` names, for a reader that knows all formats up to
 * `newest`. Throws `malformed` or `unsupported_version`.
 */
export function checkHead(what: string, bytes: Uint8Array, newest: number): number {
  const format = formatOf(bytes);
  if (format === 0) {
    throw new RaftError(
      "malformed",
      `this is no ${what} of replicated(…), but of another state machine`,
    );
  }
  if (format <= newest) return format;
  throw new RaftError(
    "unsupported_version",
    `the ${what} has format ${format}, and this version of Quorate reads none after ${newest}: upgrade ` +
      "Quorate on this node; its data is unharmed",
  );
}
