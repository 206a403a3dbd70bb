/** A queue of bytes, which are added in chunks and taken in any amounts without being copied. */
export class ChunkQueue {
  readonly #chunks: Uint8Array[] = [];
  /** How many of `#chunks` have been taken, counted from the first. */
  #takenCount = 0;

  /** The chunks that have not been taken. */
  get chunks(): readonly Uint8Array[] {
    return this.#chunks.slice(this.#takenCount);
  }

  get isEmpty(): boolean {
    return this.#takenCount === this.#chunks.length;
  }

  push(chunks: readonly Uint8Array[]): void {
    for (const chunk of chunks) if (chunk.length > 0) this.#chunks.push(chunk);
  }

  /** Moves up to `bytesMax` bytes into `batch`, splitting the last chunk if necessary. Returns how many. */
  take(batch: Uint8Array[], bytesMax: number): number {
    let freeBytes = bytesMax;
    while (freeBytes > 0) {
      const chunk = this.#chunks[this.#takenCount];
      if (chunk === undefined) break;
      if (chunk.length <= freeBytes) this.#takenCount++;
      else this.#chunks[this.#takenCount] = chunk.subarray(freeBytes);
      batch.push(chunk.length <= freeBytes ? chunk : chunk.subarray(0, freeBytes));
      freeBytes -= Math.min(freeBytes, chunk.length);
    }
    // Removing the taken chunks one by one would move all others each time.
    if (this.#takenCount * 2 >= this.#chunks.length) {
      this.#chunks.splice(0, this.#takenCount);
      this.#takenCount = 0;
    }
    return bytesMax - freeBytes;
  }
}
