import { byteAt, type Bytes } from "../model/bytes.ts";

// Digests are compared between nodes of different versions, so nothing here may change within a format.

/** Two hashes of 32 bits each, as signed integers. */
export interface Hashed {
  readonly firstHash: number;
  readonly secondHash: number;
}

/**
 * Two hashes of a sequence of 32-bit words. Each step is reversible if the word is known, so sequences that
 * differ in one word never have the same hash. The shifts and rotations make sure that a sum of hashes is
 * not also the hash of a sum.
 */
export class Hash implements Hashed {
  #first = 0x243f6a88;
  #second = 0x13198a2e;

  get firstHash(): number {
    return spread(this.#first);
  }

  get secondHash(): number {
    return spread(this.#second);
  }

  word(word: number): this {
    this.#first = nextFirst(this.#first, word);
    this.#second = nextSecond(this.#second, word);
    return this;
  }

  number(number: number): this {
    return this.word(number | 0).word(Math.floor(number / 2 ** 32));
  }

  /** The last word is padded with zeros: add the length separately. */
  bytes(bytes: Bytes): this {
    const whole = bytes.length & ~3;
    if (typeof bytes === "string") this.#wordsOfString(bytes, whole);
    else this.#wordsOfArray(bytes, whole);
    let word = 0;
    for (let at = whole; at < bytes.length; at++) word = (word << 8) | byteAt(bytes, at);
    return whole < bytes.length ? this.word(word) : this;
  }

  #wordsOfString(bytes: string, end: number): void {
    for (let at = 0; at < end; at += 4) this.word(wordOfString(bytes, at));
  }

  /** A loop that also sees strings would check the type of `bytes` for each word. */
  #wordsOfArray(bytes: Uint8Array, end: number): void {
    let first = this.#first;
    let second = this.#second;
    for (let at = 0; at < end; at += 4) {
      const word = wordOfArray(bytes, at);
      first = nextFirst(first, word);
      second = nextSecond(second, word);
    }
    this.#first = first;
    this.#second = second;
  }
}

/** The hash of a set, which is kept up to date as its elements come and go, in any order. */
export class HashSum implements Hashed {
  firstHash = 0;
  secondHash = 0;

  /** Adds an element if `sign` is 1, and removes it if it is -1. */
  count(element: Hashed, sign: number): void {
    this.firstHash = (this.firstHash + Math.imul(sign, element.firstHash)) | 0;
    this.secondHash = (this.secondHash + Math.imul(sign, element.secondHash)) | 0;
  }

  equals(other: Hashed): boolean {
    return this.firstHash === other.firstHash && this.secondHash === other.secondHash;
  }
}

function nextFirst(hash: number, word: number): number {
  const mixed = Math.imul(hash ^ word, 0x9e3779b1);
  return mixed ^ (mixed >>> 15);
}

function nextSecond(hash: number, word: number): number {
  return Math.imul(((hash << 13) | (hash >>> 19)) + word, 0x85ebca6b);
}

function wordOfString(bytes: string, at: number): number {
  const high = (bytes.charCodeAt(at) << 24) | (bytes.charCodeAt(at + 1) << 16);
  return high | (bytes.charCodeAt(at + 2) << 8) | bytes.charCodeAt(at + 3);
}

function wordOfArray(bytes: Uint8Array, at: number): number {
  const high = ((bytes[at] ?? 0) << 24) | ((bytes[at + 1] ?? 0) << 16);
  return high | ((bytes[at + 2] ?? 0) << 8) | (bytes[at + 3] ?? 0);
}

/** Makes every bit of `hash` depend on every other. */
function spread(hash: number): number {
  let mixed = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return mixed ^ (mixed >>> 16);
}
