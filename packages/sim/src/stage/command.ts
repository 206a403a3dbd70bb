import { viewOf } from "@quorate/core";

/** Numbers the commands of a run, so that each is unique. */

/** The command with this number, padded to `bytes` bytes, of which there must be at least 4. */
export function newCommand(number: number, bytes: number): Uint8Array {
  const data = new Uint8Array(Math.max(4, bytes));
  viewOf(data).setUint32(0, number);
  return data;
}

/** The number of a command that `newCommand` created. */
export function commandNumber(data: Uint8Array): number {
  return viewOf(data).getUint32(0);
}
