/** Buffers below this many bytes come with enough other garbage to cause young collections. */
const bufferBytesMin = 8 * 1024;

/** How many bytes of the heap are allocated for each byte of a buffer. A quarter still leaves full collections. */
const heapShare = 1 / 2;

/** The most slots of an array, which keeps it out of V8's space for large objects. */
const slotCountMax = 8192;

/** The latest array, which is stored so that the compiler cannot omit it. */
const latest: { array?: unknown[] } = {};

/**
 * Makes V8 collect its young generation in proportion to the bytes of new buffers for frames and commands.
 *
 * Only a collection frees a buffer, and only allocations on the heap cause a young one. A replica allocates
 * little for a long command. Its dead buffers would therefore pile up until V8's limit on all memory causes a
 * full collection, several times a second, which marks the application's whole heap. So this function allocates
 * arrays that die at once. `npm run bench` counts the full collections, since V8 promises none of this.
 */
export function hastenYoungCollection(bufferBytes: number): void {
  if (bufferBytes < bufferBytesMin) return;
  for (let left = Math.floor((bufferBytes * heapShare) / 8); left > 0; left -= slotCountMax) {
    // oxlint-disable-next-line unicorn/no-new-array -- the slots are allocated at once, and have eight bytes each
    latest.array = new Array<unknown>(Math.min(left, slotCountMax));
  }
}
