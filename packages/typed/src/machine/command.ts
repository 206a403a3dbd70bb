import { joinChunks, RaftError } from "@quorate/core";
import { decodeData } from "../values/decoder.ts";
import { encodeData } from "../values/encoder.ts";
import { itemsOf } from "../values/plain.ts";
import { checkHead, headBytes, headOf } from "./head.ts";

/** The decoded contents of a log entry of typed state. */
export interface TypedCommand {
  /** The name of the command to run, or undefined if the entry runs none. */
  readonly name: string | undefined;
  readonly args: readonly unknown[];
  /**
   * Initial fields of the state. Before the command runs, the state gets those fields that it has
   * never had.
   */
  readonly fields: ReadonlyMap<unknown, unknown> | undefined;
}

const firstHead = headOf(1);

/** Encodes a command in format 1, or with the `head` of another. Throws if an argument is not plain data. */
export function encodeTypedCommand(
  { name, args, fields }: TypedCommand,
  head: Uint8Array = firstHead,
): Uint8Array {
  return joinChunks([head, encodeData([fields, name, ...args])]);
}

/** Decodes a command of typed state in a format up to `newest`. Throws `malformed` or `unsupported_version`. */
export function decodeTypedCommand(bytes: Uint8Array, newest: number = 1): TypedCommand {
  checkHead("command", bytes, newest);
  const data = decodeData(bytes, headBytes);
  if (Array.isArray(data)) {
    const items = itemsOf(data);
    const [fields, name, args] = [items[0], items[1], items.slice(2)];
    const hasName = name === undefined || typeof name === "string";
    if (hasName && (fields === undefined || fields instanceof Map)) return { name, args, fields };
  }
  throw new RaftError("malformed", "a command is a list of fields, a name and arguments");
}
