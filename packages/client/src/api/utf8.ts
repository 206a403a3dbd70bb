const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** Turns text into UTF-8 and back, without `Buffer`, which browsers lack. */
export const utf8 = {
  encode: (text: string): Uint8Array => encoder.encode(text),
  decode: (bytes: Uint8Array): string => decoder.decode(bytes),
} as const;
