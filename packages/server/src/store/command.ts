import { givenBytes } from "@quorate/client/internal";
import {
  decodePlainCommand,
  encodePlainCommand,
  type NoCommand,
  type PlainCommand,
} from "@quorate/store";

/** A put or a delete, which every format of the store has. FORMAT.md of `@quorate/store` has its bytes. */
export type Command = PlainCommand;

/** The result of decoding bytes from the log. The arrays of a command are views of the bytes. */
export type DecodedCommand = Command | NoCommand;

/**
 * Encodes `command`. A string in place of bytes, which may come from JavaScript, stands for its UTF-8. Throws
 * a `RangeError` if the key or the value is outside the limits.
 */
export function encodeCommand(command: Command): Uint8Array {
  const key = givenBytes("key", command.key);
  if (command.kind !== "put") return encodePlainCommand({ kind: command.kind, key });
  return encodePlainCommand({ kind: "put", key, value: givenBytes("value", command.value) });
}

/** Decodes `bytes`. Transactions and the other commands of later formats are `unsupported`. Never throws. */
export function decodeCommand(bytes: Uint8Array): DecodedCommand {
  return decodePlainCommand(bytes);
}
