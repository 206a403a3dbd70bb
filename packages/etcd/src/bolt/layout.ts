/**
 * A file of bbolt is a row of pages, which hold B+ trees called buckets. Numbers are little-endian.
 *
 * ```text
 * page    = id:8 kind:2 count:2 overflow:4 content         it takes `overflow` more pages
 * meta    = magic:4 version:4 pageBytes:4 flags:4 bucket freeList:8 pageCount:8 transaction:8 checksum:8
 * branch  = (offset:4 keyBytes:4 child:8)* key*            an offset counts from its own element
 * leaf    = (flags:4 offset:4 keyBytes:4 valueBytes:4)* (key value)*
 * bucket  = root:8 sequence:8 [page]                       with root 0, its only leaf follows
 * ```
 *
 * Pages 0 and 1 are metas, of which the one with the later transaction counts. The values of its bucket are
 * the other buckets.
 */

/** What a page holds. */
export const pageKinds = { branch: 1, leaf: 2, meta: 4, freeList: 16 } as const;

/** The size of the head of a page, of an element of either kind, and of the head of a bucket. */
export const headBytes = 16;

/** Where the fields of a meta are in its page, and where it ends. */
export const metaAt = {
  magic: 16,
  version: 20,
  pageBytes: 24,
  root: 32,
  freeList: 48,
  pageCount: 56,
  transaction: 64,
  checksum: 72,
  end: 80,
} as const;

/** What a meta begins with. */
export const magic = 0xed0c_daed;

/** The version of the format. */
export const version = 2;

/** The flag of an element whose value is a bucket. */
export const bucketFlag = 1;

/** The checksum of the meta in `page`: FNV-1a with 64 bits. */
export function checksumOf(page: Uint8Array): bigint {
  let hash = 0xcbf2_9ce4_8422_2325n;
  for (const byte of page.subarray(metaAt.magic, metaAt.checksum)) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100_0000_01b3n);
  }
  return hash;
}
