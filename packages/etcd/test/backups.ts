import { readFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";
import type { Source } from "../src/bolt/reader.ts";

/** A file that real etcd has made: see `backups/make.sh`. */
export function madeByEtcd(name: string): Buffer {
  return gunzipSync(readFileSync(new URL(`backups/${name}.gz`, import.meta.url)));
}

/** `file`, open for reading. */
export function sourceOf(file: Buffer): Source {
  return {
    bytes: file.length,
    read: async (offset, length) => file.subarray(offset, offset + length),
  };
}

/** All that `chunks` give. */
export async function gather<Item>(chunks: AsyncIterable<Item>): Promise<Item[]> {
  return Array.fromAsync(chunks);
}
