// Shortens a long input to one with the same CRC-32C, by nothing but exclusive ors of 16 bytes at a time.
//
// The polynomial divides x^209 + x^144 + x^54 + x^39 + x^14 + 1, and so it divides the same with x^8 for x.
// A byte can therefore be dropped from the front if it is added to the five bytes that follow it at these
// distances (Sam Russell, "Chorba: A novel CRC32 implementation", 2024).
//
// So checksums need no addon, although WebAssembly has no instruction for CRC-32C. Any input shrinks to 224
// bytes, and tables do the rest. Without WebAssembly, tables do all the work.

import { ignoreError } from "@quorate/core";

const distances = [209 - 144, 209 - 54, 209 - 39, 209 - 14, 209];
const laneBytes = 16;

/** The longest distance, in whole lanes: so many bytes are left. */
const restBytes = Math.ceil(Math.max(...distances) / laneBytes) * laneBytes;
/** How much is taken at once: it stays in the processor's first cache. */
const pieceBytes = 16 * 1024;
/** The memory holds the last bytes that were dropped, then a piece, and then the rest. */
const pieceStart = restBytes;
const restStart = pieceStart + pieceBytes;

/** From this length on, in bytes, `folded` saves time. */
export const foldBytesMin = 1024;

interface Folder {
  readonly bytes: Uint8Array;
  /** Adds to each lane from `to` until `end` those at the distances before `from + restBytes`, and so on. */
  readonly fold: (to: number, from: number, end: number) => void;
}

declare const WebAssembly: {
  readonly Module: new (bytes: Uint8Array) => object;
  readonly Instance: new (module: object) => {
    readonly exports: { readonly f: Folder["fold"]; readonly m: { readonly buffer: ArrayBuffer } };
  };
};

let folder: Folder | "none" | undefined;

/**
 * Few bytes whose checksum from a register of 0 is that of `bytes` with `seed`. They are valid until the next
 * call. Undefined where WebAssembly with vectors is missing or forbidden.
 */
export function folded(bytes: Uint8Array, seed: number): Uint8Array | undefined {
  folder ??= newFolder();
  if (folder === "none") return undefined;
  const { bytes: memory, fold } = folder;
  const dropped = bytes.length - restBytes - (bytes.length % laneBytes);
  memory.fill(0, 0, pieceStart);
  for (let start = 0; start < dropped; start += pieceBytes) {
    const length = Math.min(pieceBytes, dropped - start);
    memory.set(new Uint8Array(bytes.buffer, bytes.byteOffset + start, length), pieceStart);
    for (let at = 0; start === 0 && at < 4; at++) {
      memory[pieceStart + at] = (bytes[at] ?? 0) ^ (~seed >>> (8 * at));
    }
    fold(pieceStart, 0, pieceStart + length);
    memory.copyWithin(0, length, pieceStart + length);
  }
  // The bytes that stay add nothing to one another.
  const left = bytes.length - dropped;
  memory.fill(0, pieceStart, pieceStart + restBytes);
  memory.set(new Uint8Array(bytes.buffer, bytes.byteOffset + dropped, left), restStart);
  fold(restStart, 0, restStart + restBytes);
  return new Uint8Array(memory.buffer, restStart, left);
}

function newFolder(): Folder | "none" {
  try {
    const { f, m } = new WebAssembly.Instance(new WebAssembly.Module(moduleBytes())).exports;
    return { bytes: new Uint8Array(m.buffer), fold: f };
  } catch (error) {
    ignoreError(error);
    return "none";
  }
}

/** A module with one page of memory `m`, and `fold` as `f`. */
function moduleBytes(): Uint8Array {
  const [to, from, end] = [0, 1, 2];
  const get = (local: number): number[] => [0x20, local];
  const load = (local: number, offset: number): number[] => [
    ...get(local),
    0xfd,
    0,
    0,
    ...leb(offset),
  ];
  const advance = (local: number): number[] => [...get(local), 0x41, laneBytes, 0x6a, 0x21, local];
  const [loop, xor, store] = [
    [0x03, 0x40],
    [0xfd, 0x51],
    [0xfd, 0x0b, 0, 0],
  ];
  const repeatIfLess = [0x49, 0x0d, 0, 0x0b];
  const body = [
    loop,
    get(to),
    load(to, 0),
    ...distances.flatMap((distance) => [load(from, restBytes - distance), xor]),
    store,
    advance(to),
    advance(from),
    get(to),
    get(end),
    repeatIfLess,
  ].flat();
  return Uint8Array.from([
    ...[0, 0x61, 0x73, 0x6d, 1, 0, 0, 0],
    ...[1, ...sized([1, 0x60, 3, 0x7f, 0x7f, 0x7f, 0])], // a type: three integers to nothing
    ...[3, ...sized([1, 0])], // a function of that type
    ...[5, ...sized([1, 1, 1, 1])], // a memory of exactly one page
    ...[7, ...sized([2, 1, 0x66, 0, 0, 1, 0x6d, 2, 0])], // both are exported
    ...[10, ...sized([1, ...sized([0, ...body, 0x0b])])], // the code, without further locals
  ]);
}

function sized(bytes: readonly number[]): number[] {
  return [...leb(bytes.length), ...bytes];
}

function leb(number: number): number[] {
  return number < 0x80 ? [number] : [0x80 | (number & 0x7f), ...leb(number >>> 7)];
}
