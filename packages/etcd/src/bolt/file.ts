import { open } from "node:fs/promises";
import { RaftError } from "@quorate/core";
import type { Source } from "./reader.ts";

/** A file on disk that is open for reading. */
export interface OpenFile extends Source {
  /** Rejects with `locked` if somebody has written to it since it was opened. */
  checkUnchanged(): Promise<void>;
}

/** Neighbours in a tree are often close in the file, and a call for each page would take most of the time. */
const blockBytes = 128 * 1024;
const blockCountMax = 64;

/** Lets `work` read the file at `path`. Once `signal` is aborted, reading rejects with `aborted`. */
export async function withFile<Result>(
  path: string,
  signal: AbortSignal | undefined,
  work: (file: OpenFile) => Promise<Result>,
): Promise<Result> {
  const handle = await open(path, "r");
  const fetch = async (offset: number, length: number): Promise<Buffer> => {
    const bytes = Buffer.allocUnsafe(length);
    return bytes.subarray(0, (await handle.read(bytes, 0, length, offset)).bytesRead);
  };
  /** By their offsets, the least recently used first. */
  const blocks = new Map<number, Buffer>();
  try {
    const { size, mtimeMs } = await handle.stat();
    return await work({
      bytes: size,
      async read(offset, length) {
        if (signal?.aborted === true) throw new RaftError("aborted", "it was given up");
        const start = offset - (offset % blockBytes);
        if (offset + length > start + blockBytes) return fetch(offset, length);
        const block = blocks.get(start) ?? (await fetch(start, blockBytes));
        blocks.delete(start);
        const [oldest = start] = blocks.set(start, block).keys();
        if (blocks.size > blockCountMax) blocks.delete(oldest);
        return block.subarray(offset - start, offset - start + length);
      },
      async checkUnchanged() {
        if ((await handle.stat()).mtimeMs === mtimeMs) return;
        const reason = "it has changed meanwhile: stop what writes to it, and try again";
        throw new RaftError("locked", reason);
      },
    });
  } finally {
    await handle.close();
  }
}
