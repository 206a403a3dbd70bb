/**
 * Bytes as a string with one character per byte, as `buffer.toString("latin1")` makes it. Such strings
 * compare as their bytes do, cannot change, and take a fraction of the memory of a small array.
 */
export type ByteString = string;

/**
 * The bytes of a value, as a `ByteString` or an array. An array from the store may be shared, so
 * never change it.
 */
export type Bytes = ByteString | Uint8Array;

/** The longest value that is handed out as a string: up to here, an array would take as much of the heap. */
const stringBytesMax = 208;
/** How many arguments a call may have everywhere. */
const argumentCountMax = 8192;
/** Lists of character codes by their length, which are used again: a typed array is slow as arguments. */
const scratch = Array.from<number[] | undefined>({ length: 257 });

/** The part of `bytes` from `start` to before `end` as a byte string. */
export function byteStringAt(bytes: Uint8Array, start: number, end: number): ByteString {
  const length = end - start;
  if (length === 0) return "";
  if (length < scratch.length) {
    const codes = (scratch[length] ??= Array.from({ length }, () => 0));
    for (let at = 0; at < codes.length; at++) codes[at] = bytes[start + at] ?? 0;
    return String.fromCharCode(...codes);
  }
  const parts: unknown[] = [];
  for (let at = start; at < end; at += argumentCountMax) {
    const codes = bytes.subarray(at, Math.min(end, at + argumentCountMax));
    parts.push(Reflect.apply(String.fromCharCode, undefined, codes));
  }
  return parts.join("");
}

/** A copy of that part, in the form that takes less memory. */
export function valueAt(bytes: Uint8Array, start: number, end: number): Bytes {
  if (end - start <= stringBytesMax) return byteStringAt(bytes, start, end);
  // Not `slice`: that of a Buffer shares its memory.
  return new Uint8Array(bytes.subarray(start, end));
}

/** `bytes` as a byte string. */
export function byteStringOf(bytes: Bytes): ByteString {
  return typeof bytes === "string" ? bytes : byteStringAt(bytes, 0, bytes.length);
}

/** `bytes` as an array. One that is given is not copied. */
export function byteArrayOf(bytes: Bytes): Uint8Array {
  if (typeof bytes !== "string") return bytes;
  const array = new Uint8Array(bytes.length);
  copyBytes(bytes, array, 0);
  return array;
}

/** Copies `bytes` into `target`, from `offset` on. */
export function copyBytes(bytes: Bytes, target: Uint8Array, offset: number): void {
  if (typeof bytes !== "string") target.set(bytes, offset);
  else for (let at = 0; at < bytes.length; at++) target[offset + at] = bytes.charCodeAt(at);
}

/** Less than 0 if `one` comes before `other`, more than 0 if it comes after, and 0 if they are equal. */
export function compareBytes(one: Bytes, other: Bytes): number {
  const length = Math.min(one.length, other.length);
  for (let at = 0; at < length; at++) {
    const difference = byteAt(one, at) - byteAt(other, at);
    if (difference !== 0) return difference;
  }
  return one.length - other.length;
}

/** The byte at an offset within `bytes`. */
export function byteAt(bytes: Bytes, offset: number): number {
  return typeof bytes === "string" ? bytes.charCodeAt(offset) : (bytes[offset] ?? 0);
}
