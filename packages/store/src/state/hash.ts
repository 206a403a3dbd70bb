import { byteAt, type Bytes } from "../model/bytes.ts";

// Digests are compared between nodes of different versions, so nothing here may change within a format.

const workspaceBytes = 8192;
/** Each array is copied here, to be read in whole words. A `DataView` of its own would cost more. */
const workspace = newWorkspace();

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
    const low = number | 0;
    const high = Math.floor(number / 2 ** 32);
    this.#first = nextFirst(nextFirst(this.#first, low), high);
    this.#second = nextSecond(nextSecond(this.#second, low), high);
    return this;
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

  #wordsOfArray(bytes: Uint8Array, end: number): void {
    const { copy, words } = workspace;
    let first = this.#first;
    let second = this.#second;
    for (let start = 0; start < end; start += workspaceBytes) {
      copy.set(
        bytes.length <= workspaceBytes ? bytes : bytes.subarray(start, start + workspaceBytes),
      );
      const length = Math.min(end - start, workspaceBytes);
      for (let at = 0; at < length; at += 4) {
        const word = words.getInt32(at);
        first = nextFirst(first, word);
        second = nextSecond(second, word);
      }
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

function newWorkspace(): { readonly copy: Uint8Array; readonly words: DataView } {
  const buffer = new ArrayBuffer(workspaceBytes);
  return { copy: new Uint8Array(buffer), words: new DataView(buffer) };
}

/** Makes every bit of `hash` depend on every other. */
function spread(hash: number): number {
  let mixed = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return mixed ^ (mixed >>> 16);
}
