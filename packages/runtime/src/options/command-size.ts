import { RaftError } from "@quorate/core";

/** Throws `too_large` for a command that is known to have at least `bytes`, if those are too many. */
export function checkCommandBytes(bytes: number, bytesMax: number = Infinity): void {
  if (bytes > bytesMax) {
    const message = `a command must have at most ${bytesMax} bytes: got ${bytes} or more`;
    throw new RaftError("too_large", message);
  }
}
