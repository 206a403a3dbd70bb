import { at, RaftError, shown } from "@quorate/core";
import type { Replica } from "@quorate/runtime";
import { encodeUtf8 } from "@quorate/wire";
import type { Shards } from "../api/host.ts";

/** Spreads keys over `replicas`, which are the shards by their numbers. */
export function shardsOf<Query, Answer>(
  replicas: readonly Replica<Query, Answer>[],
): Shards<Query, Answer> {
  const all = Object.freeze([...replicas]);
  return { all, of: (key) => at(all, hashOf(bytesOf(key)) % all.length) };
}

/** Text stands for its UTF-8, and an integer for its decimal digits: `42` and `"42"` are the same key. */
function bytesOf(key: unknown): Uint8Array {
  if (key instanceof Uint8Array) return key;
  if (typeof key === "string" || Number.isSafeInteger(key)) {
    return encodeUtf8(String(key), Number.POSITIVE_INFINITY);
  }
  throw new RaftError(
    "invalid_argument",
    `the key of a shard must be a string, a safe integer or a Uint8Array: got ${shown(key)}`,
  );
}

/** MurmurHash3 (x86, 32 bits) with the seed 0, unsigned. Stored data depends on it: it never changes. */
export function hashOf(bytes: Uint8Array): number {
  const tail = bytes.length & ~3;
  let hash = 0;
  for (let offset = 0; offset < tail; offset += 4) {
    hash = rotated(hash ^ scrambled(wordAt(bytes, offset)), 13);
    hash = (Math.imul(hash, 5) + 0xe654_6b64) | 0;
  }
  hash ^= scrambled(wordAt(bytes, tail)) ^ bytes.length;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85eb_ca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2_ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}

/** Up to four bytes, the lowest first. */
function wordAt(bytes: Uint8Array, offset: number): number {
  let word = 0;
  for (let next = Math.min(offset + 4, bytes.length) - 1; next >= offset; next--) {
    word = (word << 8) | (bytes[next] ?? 0);
  }
  return word;
}

function scrambled(word: number): number {
  return Math.imul(rotated(Math.imul(word, 0xcc9e_2d51), 15), 0x1b87_3593);
}

function rotated(word: number, bits: number): number {
  return (word << bits) | (word >>> (32 - bits));
}
