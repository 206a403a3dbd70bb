import type { LogIndex } from "@quorate/core";
import type { Revision } from "../model/keys.ts";
import { keyBytesMax, valueBytesMax } from "../model/limits.ts";
import { readerOf } from "./reader.ts";
import { Writer } from "./writer.ts";

/** A command of format 1. Every later format accepts these commands too. */
export type PlainCommand =
  | { readonly kind: "put"; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly kind: "delete"; readonly key: Uint8Array };

/** The result of decoding bytes that are not a command which this version can apply. */
export type NoCommand =
  /**
   * The bytes violate the format. All members agree on that, so they skip the command. `reason` is
   * for people.
   */
  | { readonly kind: "malformed"; readonly reason: string }
  /** The command is of a newer format. Other members may apply it, so this member has to stop. */
  | { readonly kind: "unsupported"; readonly version: number };

/** The outcome of a command of format 1. */
export type PlainResult =
  | {
      readonly kind: "applied";
      /** The log index of the previous put of the key, or 0 if the key had no value. */
      readonly previousIndex: LogIndex;
      /** The revision of the store afterwards; absent while the group uses format 1. */
      readonly revision?: Revision;
    }
  | { readonly kind: "malformed" };

const headBytes = 4;
const kinds = { put: 1, delete: 2 } as const;

/**
 * Encodes `command`, into what `allocate` returns. Throws a `RangeError` if the key or the value is outside
 * the limits.
 */
export function encodePlainCommand(
  command: PlainCommand,
  allocate: (length: number) => Uint8Array = (length) => new Uint8Array(length),
): Uint8Array {
  const { key } = command;
  const value = command.kind === "put" ? command.value : [];
  const problem = sizeProblem(key.length, value.length);
  if (problem !== undefined) throw new RangeError(problem);
  const bytes = allocate(headBytes + key.length + value.length);
  bytes[0] = 1;
  bytes[1] = kinds[command.kind];
  bytes[2] = key.length >> 8;
  bytes[3] = key.length & 0xff;
  bytes.set(key, headBytes);
  bytes.set(value, headBytes + key.length);
  return bytes;
}

/** Decodes `bytes` as format 1 does. The arrays of a command are views of them. Never throws. */
export function decodePlainCommand(bytes: Uint8Array): PlainCommand | NoCommand {
  const version = bytes[0] ?? 0;
  if (version > 1) return { kind: "unsupported", version };
  if (version < 1) return broken("version is 0, must be 1");
  if (bytes.length < headBytes) return broken("head is cut short");
  const keyBytes = (bytes[2] ?? 0) * 0x100 + (bytes[3] ?? 0);
  const key = bytes.subarray(headBytes, headBytes + keyBytes);
  const value = bytes.subarray(headBytes + keyBytes);
  const problem = sizeProblem(keyBytes, value.length);
  if (problem !== undefined) return broken(problem);
  if (key.length < keyBytes) return broken("key is cut short");
  if (bytes[1] === kinds.put) return { kind: "put", key, value };
  if (bytes[1] !== kinds.delete) return broken(`kind is ${bytes[1] ?? 0}, must be 1 or 2`);
  return value.length > 0 ? broken("delete carries a value") : { kind: "delete", key };
}

/** Encodes `result`. */
export function encodePlainResult(result: PlainResult): Uint8Array {
  const writer = new Writer();
  if (result.kind === "malformed") return writer.number(1).number(1).fixed(0, 8).take();
  const { previousIndex, revision } = result;
  if (revision === undefined) return writer.number(1).number(0).fixed(previousIndex, 8).take();
  return writer.number(2).number(0).fixed(previousIndex, 8).fixed(revision, 8).take();
}

/** Decodes a result; undefined if it is none. Never throws. */
export function decodePlainResult(bytes: Uint8Array): PlainResult | undefined {
  const version = bytes[0];
  if ((version !== 1 && version !== 2) || bytes.length !== 2 + 8 * version) return undefined;
  const reader = readerOf(bytes);
  const code = reader.fixed(2) & 0xff;
  const previousIndex = reader.fixed(8, Infinity);
  const revision = reader.fixed(reader.left, Infinity);
  if (!Number.isSafeInteger(Math.max(previousIndex, revision))) return undefined;
  if (code !== 0) return code === 1 && version === 1 ? { kind: "malformed" } : undefined;
  const kind = "applied";
  return version === 1 ? { kind, previousIndex } : { kind, previousIndex, revision };
}

function sizeProblem(keyBytes: number, valueBytes: number): string | undefined {
  if (keyBytes < 1 || keyBytes > keyBytesMax) {
    return `key has ${keyBytes} bytes, must have 1 to ${keyBytesMax}`;
  }
  if (valueBytes <= valueBytesMax) return undefined;
  return `value has ${valueBytes} bytes, must have at most ${valueBytesMax}`;
}

function broken(reason: string): NoCommand {
  return { kind: "malformed", reason };
}
