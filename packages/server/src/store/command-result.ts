import { decodePlainResult, encodePlainResult, type PlainResult } from "@quorate/store";

/** The outcome of a put or a delete. */
export type CommandResult = PlainResult;

/** Encodes `result`. */
export function encodeResult(result: CommandResult): Uint8Array {
  return encodePlainResult(result);
}

/**
 * Decodes the result of a put or a delete. Returns undefined if the bytes are not one. Never
 * throws.
 */
export function decodeResult(bytes: Uint8Array): CommandResult | undefined {
  return decodePlainResult(bytes);
}
