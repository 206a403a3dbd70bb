import { promisify } from "node:util";
import { brotliCompress, constants, gzip } from "node:zlib";

/** How a body is compressed. */
export type Encoding = "br" | "gzip" | "identity";

/** The encoding that `accept-encoding` prefers; among equals, the smallest (RFC 9110, 12.5.3). */
export function encodingFor(header = ""): Encoding {
  const weights = new Map<string, number>();
  for (const item of header.toLowerCase().split(",")) {
    const [name = "", weight = "q=1"] = item.split(";").map((part) => part.trim());
    weights.set(name, Number(weight.slice("q=".length)));
  }
  const weightOf = (name: Encoding): number => weights.get(name) ?? weights.get("*") ?? 0;
  let best: Encoding = "identity";
  for (const name of ["gzip", "br"] as const) {
    if (weightOf(name) > 0 && weightOf(name) >= weightOf(best)) best = name;
  }
  return best;
}

/** Compresses `bytes` in the pool of threads. */
export async function encoded(bytes: Uint8Array, encoding: Encoding): Promise<Uint8Array> {
  if (encoding === "identity") return bytes;
  if (encoding === "gzip") return promisify(gzip)(bytes, { level: 9 });
  // The two higher qualities take ten times as long.
  const params = {
    [constants.BROTLI_PARAM_QUALITY]: 9,
    [constants.BROTLI_PARAM_SIZE_HINT]: bytes.length,
  };
  return promisify(brotliCompress)(bytes, { params });
}
