// Text in ASCII is encoded as its own bytes, which the runtime copies many times faster than a loop.

/** Every runtime has these classes, which the types of the language leave out. */
declare const TextEncoder: new () => {
  encodeInto(text: string, into: Uint8Array): { readonly read: number };
};
declare const TextDecoder: new () => { decode(bytes: Uint8Array): string };

/** For a shorter text, the call costs more than the loop. */
const lengthMin = 48;

let encoder: InstanceType<typeof TextEncoder> | undefined;
let decoder: InstanceType<typeof TextDecoder> | undefined;

/** Copies `text` to `at` in `bytes`, if it is long and all ASCII. Otherwise those bytes are left undefined. */
export function writeAscii(text: string, bytes: Uint8Array, at: number): boolean {
  if (text.length < lengthMin) return false;
  // Any other text needs more bytes than it has code units.
  const room = bytes.subarray(at, at + text.length);
  return (encoder ??= new TextEncoder()).encodeInto(text, room).read === text.length;
}

/** The `length` bytes at `at` as a text, if they are many and all ASCII. */
export function readAscii(bytes: Uint8Array, at: number, length: number): string | undefined {
  if (length < lengthMin) return undefined;
  // Any other byte makes the text shorter, or becomes U+FFFD.
  const text = (decoder ??= new TextDecoder()).decode(bytes.subarray(at, at + length));
  return text.length === length && !text.includes("\ufffd") ? text : undefined;
}
