// Where a command reads a file, `-` stands for standard input.
import { createReadStream } from "node:fs";
import { decodeText, ignoreError, messageOf } from "@quorate/core";
import { CommandError } from "./exit-status.ts";

/** What messages call the input at `path`. */
export function inputName(path: string): string {
  return path === "-" ? "standard input" : path;
}

/** The bytes at `path`, in chunks. */
export function inputOf(path: string): AsyncIterable<Uint8Array> {
  return path === "-" ? process.stdin : createReadStream(path);
}

/** Reads all of the input at `path`. Throws `CommandError`. */
export async function readInput(path: string, bytesMax: number): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  try {
    for await (const chunk of inputOf(path)) {
      bytes += chunk.length;
      if (bytes > bytesMax) throw new RangeError(`it has more than ${bytesMax} bytes`);
      chunks.push(chunk);
    }
  } catch (error) {
    throw new CommandError(`cannot read ${inputName(path)}: ${messageOf(error)}`);
  }
  return Buffer.concat(chunks);
}

/** Like `readInput`, for a text. Refuses other encodings, since a guess could change a key. */
export async function readText(path: string, bytesMax: number): Promise<string> {
  const bytes = await readInput(path, bytesMax);
  try {
    return decodeText(bytes, { fatal: true });
  } catch (error) {
    ignoreError(error);
    throw new CommandError(`${inputName(path)} is neither UTF-8 nor UTF-16; save it as UTF-8`);
  }
}
