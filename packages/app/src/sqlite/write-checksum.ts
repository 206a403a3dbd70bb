import { encodeData, tags } from "@quorate/typed";
import { crc32c, crc32cDifferenceAfter } from "@quorate/wire";

/** How many bytes of arrays are kept in case the command changes them, and how many each array counts for at least. */
const keptBytes = { max: 16 * 1024 * 1024, perArray: 256 };

/** An array of bytes that was bound. */
interface Bound {
  /** Its number among the objects of the list. */
  readonly number: number;
  /** Where its bytes end in the encoding. */
  readonly end: number;
  checksum: number;
}

/**
 * The checksum of what one command has written: a list with the count of changes and the bound values of each
 * write. It is the CRC32C of that list as data, which the digest of format 1 needs, but it keeps no list.
 *
 * That encoding has an array of bytes only once, with what it holds at the end of the command. So the latest arrays
 * are kept, and the checksum is corrected if they change. Only a change long after an array's last use is missed.
 */
export class WriteChecksum {
  #checksum = 0;
  #length = 0;
  #valueCount = 0;
  #arrayCount = 0;
  readonly #arrays = new WeakMap<Uint8Array, Bound>();
  readonly #kept = new Map<Uint8Array, Bound>();
  #keptBytes = 0;

  add(changes: number, values: readonly unknown[]): void {
    this.#append(encodeData(changes));
    for (const value of values) {
      if (value instanceof Uint8Array) this.#addArray(value);
      else this.#append(encodeData(value));
    }
    this.#valueCount += 1 + values.length;
  }

  /** The checksum of the whole list, continued from `seed`. */
  end(seed: number): number {
    this.#settle();
    const head = crc32c(withTag(tags.array, this.#valueCount), seed);
    return (after(head, this.#length) ^ this.#checksum) >>> 0;
  }

  #addArray(array: Uint8Array): void {
    const known = this.#arrays.get(array);
    this.#append(known === undefined ? encodeData(array) : withTag(tags.reference, known.number));
    if (this.#kept.has(array)) return;
    if (this.#keptBytes > keptBytes.max) this.#settle();
    const bound = known ?? {
      number: ++this.#arrayCount,
      end: this.#length,
      checksum: crc32c(array),
    };
    this.#arrays.set(array, bound);
    this.#kept.set(array, bound);
    this.#keptBytes += Math.max(array.length, keptBytes.perArray);
  }

  /** Takes in what the kept arrays hold now, and lets them go. */
  #settle(): void {
    for (const [array, bound] of this.#kept) {
      const difference = bound.checksum ^ (bound.checksum = crc32c(array));
      if (difference !== 0) {
        this.#checksum = (this.#checksum ^ after(difference, this.#length - bound.end)) >>> 0;
      }
    }
    this.#kept.clear();
    this.#keptBytes = 0;
  }

  #append(bytes: Uint8Array): void {
    this.#checksum = crc32c(bytes, this.#checksum);
    this.#length += bytes.length;
  }
}

/** `tag`, and `count` as a varint. */
function withTag(tag: number, count: number): Uint8Array {
  return encodeData(count).with(0, tag);
}

/** What `difference` between two checksums has become after `count` more bytes, however many those are. */
function after(difference: number, count: number): number {
  const part = Math.min(count, 2 ** 31);
  return count === 0 ? difference : after(crc32cDifferenceAfter(difference, part), count - part);
}
