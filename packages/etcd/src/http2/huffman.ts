import { ConnectionError, Reason } from "./protocol.ts";

/**
 * How many bits the code of each byte has, and that of the end, as digits of base 32 (RFC 7541, appendix B).
 * The codes follow from that: they count up, from the shortest to the longest.
 */
const lengths = Array.from(
  [
    "dnsssssssoussussssssssusssssssss6aacd68baa8b8666555666666678f6ca",
    "d67777777777777777777777878djde6f56565666577666567655677777fbeds",
    "kmkkmmmnmnnnnnonoomnonnnnlmnmnnomlkmmnnlnmmolmnnllmlnmnnkmmmnmmn",
    "qqkjmnmpqqqrrqopjlqrrqrollqqsrrrkoklmllnmmppooqnqrqqrrrrrsrrrrrqu",
  ].join(""),
  (digit) => Number.parseInt(digit, 32),
);
const endSymbol = 256;
/** In the order of their codes. */
const symbols = [...lengths.keys()].toSorted((a, b) => (lengths[a] ?? 0) - (lengths[b] ?? 0));
/** How many codes have each length. */
const counts = Array.from({ length: 31 }, (_, bits) => lengths.filter((n) => n === bits).length);

/** The text that `bytes` stand for from `start` to before `end`. Throws a `ConnectionError`. */
export function decodeHuffman(bytes: Buffer, start: number, end: number): string {
  const text = Buffer.allocUnsafe(2 * (end - start));
  let length = 0;
  // The bits since the last symbol, the first code with as many, and the place of its symbol.
  let [bitCount, code, first, place] = [0, 0, 0, 0];
  for (let at = 8 * start; at < 8 * end; at++) {
    code = 2 * code + (((bytes[at >>> 3] ?? 0) >>> (7 - (at & 7))) & 1);
    const count = counts[++bitCount] ?? 0;
    if (code - first < count) {
      const symbol = symbols[place + code - first] ?? endSymbol;
      if (symbol === endSymbol) throw malformed();
      text[length++] = symbol;
      bitCount = code = first = place = 0;
    } else {
      place += count;
      first = 2 * (first + count);
    }
  }
  if (bitCount > 7 || code !== 2 ** bitCount - 1) throw malformed();
  return text.toString("latin1", 0, length);
}

function malformed(): ConnectionError {
  return new ConnectionError(Reason.compression, "a header is not in Huffman's code");
}
