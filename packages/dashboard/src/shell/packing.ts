/** The most that a packed text may unfold to, in bytes. */
const textBytesMax = 16 * 1024 * 1024;

/** A text, compressed into letters that an address can hold. */
export async function packed(text: string): Promise<string> {
  const stream = new Blob([text]).stream().pipeThrough(new CompressionStream("deflate"));
  const bytes = new Uint8Array(await new Response(stream).arrayBuffer());
  return bytes.toBase64({ alphabet: "base64url", omitPadding: true });
}

/** The text that `packed` was given. Rejects with a `RangeError` if the letters are not its result. */
export async function unpacked(letters: string): Promise<string> {
  const chunks: BlobPart[] = [];
  let length = 0;
  try {
    const bytes = Uint8Array.fromBase64(letters, { alphabet: "base64url" });
    const reader = new Blob([bytes])
      .stream()
      .pipeThrough(new DecompressionStream("deflate"))
      .getReader();
    for (let next = await reader.read(); !next.done; next = await reader.read()) {
      length += next.value.length;
      if (length > textBytesMax) throw new RangeError(`more than ${textBytesMax} bytes`);
      chunks.push(next.value);
    }
  } catch (cause) {
    throw new RangeError("the scenario in this address is cut short, damaged or too long", {
      cause,
    });
  }
  return new Blob(chunks).text();
}
