// The stamps of a segment as FORMAT.md has them, apart from the code under test.

/** The offset in a file of the byte at `place` of `withoutStamps`. */
export function offsetOf(place: number): number {
  return place + 16 * Math.floor((place - 1024) / 496);
}

/** The file of a segment without its stamps. */
export function withoutStamps(file: Uint8Array): Uint8Array {
  const parts = [file.subarray(0, 1024)];
  for (let offset = 1024; offset < file.length; offset += 512) {
    parts.push(file.subarray(offset, offset + 496));
  }
  return new Uint8Array(Buffer.concat(parts));
}

/** The opposite of `withoutStamps`. */
export function withStamps(bytes: Uint8Array): Uint8Array {
  const file = new Uint8Array(Buffer.alloc(offsetOf(bytes.length), bytes.subarray(48, 64)));
  file.set(bytes.subarray(0, 1024));
  for (let place = 1024; place < bytes.length; place += 496) {
    file.set(bytes.subarray(place, place + 496), offsetOf(place));
  }
  return file;
}
