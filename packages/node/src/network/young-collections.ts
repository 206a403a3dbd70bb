/** Chunks below this many bytes come with enough other garbage to cause young collections. */
const chunkBytesMin = 8 * 1024;

/** How many bytes of the heap are allocated for each byte of a chunk. A quarter still leaves full collections. */
const heapShare = 1 / 2;

/** The latest array, which is stored so that the compiler cannot omit it. */
const latest: { array?: unknown[] } = {};

/**
 * Makes V8 collect its young generation in proportion to the bytes that a socket has received.
 *
 * Only a collection frees the buffer of a chunk, and only allocations on the heap cause a young one. A follower
 * allocates little for a long command. Its dead buffers would therefore pile up until V8's limit on all memory
 * causes a full collection, several times a second, which marks the application's whole heap. So this function
 * allocates an array that dies at once. `npm run bench` counts the full collections, since V8 promises none of this.
 */
export function hastenYoungCollection(chunkBytes: number): void {
  if (chunkBytes < chunkBytesMin) return;
  // oxlint-disable-next-line unicorn/no-new-array -- the slots are allocated at once, and have eight bytes each
  latest.array = new Array<unknown>(Math.floor((chunkBytes * heapShare) / 8));
}
