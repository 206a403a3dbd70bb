import { malformed } from "./protobuf.ts";

/** What stands for half a surrogate pair, which UTF-8 cannot express. */
const replacement = 0xfffd;

/**
 * The UTF-8 of `text`. Half a surrogate pair becomes U+FFFD, so that any string can be encoded. If
 * it would exceed `bytesMax` bytes, it is cut after the last character that fits.
 */
export function encodeUtf8(text: string, bytesMax: number): Uint8Array {
  // No UTF-16 unit takes more than three bytes.
  const bytes = new Uint8Array(3 * text.length);
  let length = 0;
  for (let offset = 0; offset < text.length; offset++) {
    const code = text.codePointAt(offset) ?? replacement;
    if (code > 0xffff) offset += 1;
    const scalar = code >= 0xd800 && code <= 0xdfff ? replacement : code;
    const end = length + scalarBytes(scalar);
    if (end > bytesMax) break;
    writeScalar(bytes, length, scalar);
    length = end;
  }
  return bytes.slice(0, length);
}

function scalarBytes(scalar: number): number {
  if (scalar < 0x80) return 1;
  if (scalar < 0x800) return 2;
  return scalar < 0x1_0000 ? 3 : 4;
}

function writeScalar(bytes: Uint8Array, offset: number, scalar: number): void {
  const count = scalarBytes(scalar);
  if (count === 1) {
    bytes[offset] = scalar;
    return;
  }
  for (let place = count - 1, bits = scalar; place > 0; place--, bits >>>= 6) {
    bytes[offset + place] = 0x80 | (bits & 0x3f);
  }
  // As many ones as there are bytes, a zero, and the highest bits.
  bytes[offset] = (0xf00 >>> count) | (scalar >>> (6 * (count - 1)));
}

/**
 * What is wrong with `text` as a name on the wire, in words that complete "it …", or undefined if
 * it is valid: text of 1 to `bytesMax` bytes of UTF-8. Half a surrogate pair has no UTF-8, so that
 * nodes that were given one would not recognize one another.
 */
export function nameProblem(text: unknown, bytesMax: number): string | undefined {
  if (typeof text !== "string") return `must be text: got ${typeof text}`;
  const bytes = encodeUtf8(text, Number.POSITIVE_INFINITY);
  if (bytes.length < 1 || bytes.length > bytesMax) {
    return `must have 1 to ${bytesMax} bytes of UTF-8: got ${bytes.length}`;
  }
  return decodeUtf8(bytes) === text ? undefined : "must have no half of a surrogate pair";
}

/**
 * The text of `bytes`. Throws `malformed` unless they are strictly valid UTF-8: also for overlong
 * forms, surrogates and anything beyond U+10FFFF.
 */
export function decodeUtf8(bytes: Uint8Array): string {
  let text = "";
  for (let offset = 0; offset < bytes.length;) {
    const lead = bytes[offset] ?? 0;
    const length = leadLength(lead);
    let scalar = length === 1 ? lead : lead & (0x7f >>> length);
    for (let i = 1; i < length; i++) {
      const byte = bytes[offset + i] ?? 0; // Beyond the end: 0, which continues nothing.
      if ((byte & 0xc0) !== 0x80) throw malformed("the text is not UTF-8");
      scalar = (scalar << 6) | (byte & 0x3f);
    }
    if (
      scalar > 0x10_ffff ||
      scalarBytes(scalar) !== length ||
      (scalar >= 0xd800 && scalar <= 0xdfff)
    ) {
      throw malformed("the text is not UTF-8");
    }
    text += String.fromCodePoint(scalar);
    offset += length;
  }
  return text;
}

/** How many bytes a character that begins with `lead` takes. */
function leadLength(lead: number): number {
  if (lead < 0x80) return 1;
  if (lead >= 0xc0 && lead < 0xe0) return 2;
  if (lead >= 0xe0 && lead < 0xf0) return 3;
  if (lead >= 0xf0 && lead < 0xf8) return 4;
  throw malformed("the text is not UTF-8");
}

/** The longest address of a node, in bytes of UTF-8. */
export const addressBytesMax = 255;

/**
 * What is wrong with `address`, in words that complete "an address …", or undefined if it is valid: text of
 * 1 to `addressBytesMax` bytes of UTF-8, without half a surrogate pair. What it means is up to the network.
 */
export function addressFlaw(address: unknown): string | undefined {
  return nameProblem(address, addressBytesMax);
}
