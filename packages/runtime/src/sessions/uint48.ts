/** The largest number that fits into six bytes: as milliseconds since 1970, a day in the year 10889. */
export const uint48Max: number = 2 ** 48 - 1;

/** The length of such a number, in bytes. */
export const uint48Bytes = 6;

/**
 * Writes `value`, 0 to `uint48Max`, at `offset`, big-endian. Returns the offset after it. The `DataView` of a
 * small array would cost more than all the rest of a command's encoding.
 */
export function writeUint48(bytes: Uint8Array, offset: number, value: number): number {
  writeUint24(bytes, offset, Math.floor(value / 2 ** 24));
  writeUint24(bytes, offset + 3, value & 0xff_ffff);
  return offset + uint48Bytes;
}

/** Reads the number at `offset`. The caller has checked that `bytes` are long enough. */
export function readUint48(bytes: Uint8Array, offset: number): number {
  const high = readUint24(bytes, offset);
  const low = readUint24(bytes, offset + 3);
  // A product is a float to V8, which would box the field that holds it.
  return high < 0x80 ? (high << 24) | low : high * 2 ** 24 + low;
}

function writeUint24(bytes: Uint8Array, offset: number, value: number): void {
  bytes[offset] = value >> 16;
  bytes[offset + 1] = value >> 8;
  bytes[offset + 2] = value;
}

function readUint24(bytes: Uint8Array, offset: number): number {
  return ((bytes[offset] ?? 0) << 16) | ((bytes[offset + 1] ?? 0) << 8) | (bytes[offset + 2] ?? 0);
}

/** Whether `value` is an integer from `least` to `uint48Max`. */
export function isUint48(value: number, least: number): boolean {
  return Number.isSafeInteger(value) && value >= least && value <= uint48Max;
}
