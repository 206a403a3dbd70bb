/** A range of bytes, up to but not including `end`. */
interface Range {
  readonly start: number;
  readonly end: number;
}

/** A file system allocates space in blocks of this size. */
const blockBytes = 4096;

/**
 * A file as the list of its writes. Days write a lot, read little and have no power failure, and on a
 * `MemoryDisk` they would spend a fifth of their time on copying bytes and tracking sectors.
 */
export class SparseFile {
  size = 0;
  /** The bytes of a write repeat if they are fewer than its length. */
  #writes: (Range & { readonly bytes: Uint8Array })[] = [];
  /** The blocks that have been written, in ranges that do not touch. */
  #extents: Range[] = [];

  /** The space that the file takes on its disk. */
  usedBytes(): number {
    return this.#extents.reduce((sum, { start, end }) => sum + end - start, 0);
  }

  /** How much more space the file would take after a write. */
  growthBytes(offset: number, length: number): number {
    const { start, end } = blocksOf(offset, length);
    const shared = (extent: Range): number =>
      Math.max(0, Math.min(end, extent.end) - Math.max(start, extent.start));
    return this.#extents.reduce((left, extent) => left - shared(extent), end - start);
  }

  put(offset: number, length: number, bytes: Uint8Array): void {
    this.#writes.push({ start: offset, end: offset + length, bytes });
    this.size = Math.max(this.size, offset + length);
    let { start, end } = blocksOf(offset, length);
    this.#extents = this.#extents.filter((extent) => {
      if (extent.end < start || end < extent.start) return true;
      [start, end] = [Math.min(start, extent.start), Math.max(end, extent.end)];
      return false;
    });
    this.#extents.push({ start, end });
  }

  truncate(size: number): void {
    this.#writes = cut(this.#writes, size);
    this.#extents = cut(this.#extents, blocksOf(0, size).end);
    this.size = size;
  }

  read(offset: number, length: number): Uint8Array {
    const result = new Uint8Array(Math.max(0, Math.min(length, this.size - offset)));
    for (const { start, end, bytes } of this.#writes) {
      const [from, to] = [Math.max(start, offset), Math.min(end, offset + result.length)];
      if (from >= to) continue;
      const skipped = (from - start) % bytes.length;
      const first = bytes.subarray(skipped, skipped + to - from);
      result.set(first, from - offset);
      Buffer.from(result.buffer).fill(bytes, from - offset + first.length, to - offset);
    }
    return result;
  }
}

function blocksOf(offset: number, length: number): Range {
  const end = Math.ceil((offset + length) / blockBytes) * blockBytes;
  return { start: offset - (offset % blockBytes), end };
}

function cut<Each extends Range>(ranges: readonly Each[], size: number): Each[] {
  return ranges
    .filter(({ start }) => start < size)
    .map((range) => ({ ...range, end: Math.min(range.end, size) }));
}
