/** Every runtime has this class, which the types of the language leave out. */
declare const TextDecoder: new (
  encoding: string,
  options: { readonly fatal: boolean },
) => { decode(bytes: Uint8Array): string };

/**
 * Decodes a text file, without its byte order mark. Bytes that are invalid in the file's encoding
 * become U+FFFD, or with `fatal` throw a `TypeError`.
 */
export function decodeText(
  bytes: Uint8Array,
  { fatal = false }: { readonly fatal?: boolean } = {},
): string {
  return new TextDecoder(encodingOf(bytes), { fatal }).decode(bytes);
}

/**
 * The encoding of a text that begins with `bytes`: UTF-16, as Windows saves it in places, has a byte order
 * mark, or a zero next to its first letter. Everything else is taken for UTF-8.
 */
function encodingOf([first, second]: Uint8Array): "utf-8" | "utf-16le" | "utf-16be" {
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return "utf-16le";
  return (first === 0xfe && second === 0xff) || first === 0 ? "utf-16be" : "utf-8";
}
