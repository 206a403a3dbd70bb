import { decodePlainResult, encodePlainResult, type PlainResult } from "@quorate/store";

/** The outcome of a put or a delete. */
export type CommandResult = PlainResult;

/** Encodes `result`. */
export function encodeResult(result: CommandResult): Uint8Array {
  return encodePlainResult(result);
}

/** Decodes a result; undefined if it is none. Never throws. */
export function decodeResult(bytes: Uint8Array): CommandResult | undefined {
  return decodePlainResult(bytes);
}
