// Computes CRC-32C in WebAssembly, whose lookups in the tables need no checks of bounds.
//
// A long input is first folded: shortened to one with the same checksum, by exclusive ors of 16 bytes at a time.
// The polynomial divides x^209 + x^144 + x^54 + x^39 + x^14 + 1, and so it divides the same with x^8 for x.
// A byte can therefore be dropped from the front if it is added to the five bytes that follow it at these
// distances (Sam Russell, "Chorba: A novel CRC32 implementation", 2024).
//
// So checksums need no addon, although WebAssembly has no instruction for CRC-32C. Any input shrinks to 224
// bytes, and tables do the rest. Without WebAssembly, tables do all the work.

import { ignoreError } from "@quorate/core";
import { viewOf } from "./protobuf.ts";

const distances = [209 - 144, 209 - 54, 209 - 39, 209 - 14, 209];
const laneBytes = 16;

/** The longest distance, in whole lanes: so many bytes are left. */
const restBytes = Math.ceil(Math.max(...distances) / laneBytes) * laneBytes;
/** How much is taken at once: it stays in the processor's first cache. */
const sliceBytes = 16 * 1024;
/**
 * The memory holds the last bytes that were dropped, then a slice of the input, then the rest, and then the
 * tables.
 */
const sliceStart = restBytes;
const restStart = sliceStart + sliceBytes;
const tablesStart = 2 * sliceBytes;
/** The size of each of the eight tables. */
const tableBytes = 1024;

/** From this length on, in bytes, folding saves time. */
export const foldBytesMin = 1024;

/** Returns the checksum of the bytes from `start` up to but not including `end`, with `seed`. */
export type Checksum = (bytes: Uint8Array, start: number, end: number, seed: number) => number;

/** The functions of the module. Their offsets are those in its memory. */
interface Exports {
  readonly memory: { readonly buffer: ArrayBuffer };
  /** Adds to each lane from `to` until `end` those at the distances before `from + restBytes`, and so on. */
  readonly fold: (to: number, from: number, end: number) => void;
  /** Returns what the register `crc` becomes with the bytes from `from` until `end`. */
  readonly sum: (crc: number, from: number, end: number) => number;
}

declare const WebAssembly: {
  readonly Module: new (bytes: Uint8Array) => object;
  readonly Instance: new (module: object) => { readonly exports: Exports };
};

/**
 * Returns a `Checksum` that uses a copy of `tables`, which are those of `crc32c.ts`. Returns undefined where
 * WebAssembly with vectors is missing or forbidden, or the address space is limited.
 */
export function newWasmChecksum(tables: Int32Array): Checksum | undefined {
  const exports = instantiate();
  if (exports === undefined) return undefined;
  const { fold, sum } = exports;
  const memory = new Uint8Array(exports.memory.buffer);
  // The memory is little-endian on every processor.
  const words = new DataView(memory.buffer, tablesStart);
  tables.forEach((word, place) => words.setInt32(4 * place, word, true));
  return (bytes, start, end, seed) => {
    // To copy the bytes around a part costs less than a view of it, if they are few.
    if (bytes.length < foldBytesMin) {
      memory.set(bytes);
      return ~sum(~seed, start, end) >>> 0;
    }
    const part = end - start === bytes.length ? bytes : viewOf(bytes, start, end);
    if (part.length < foldBytesMin) {
      memory.set(part);
      return ~sum(~seed, 0, part.length) >>> 0;
    }
    return ~sum(0, restStart, restStart + foldInto(memory, fold, part, seed)) >>> 0;
  };
}

/**
 * Leaves few bytes at `restStart` of `memory`, whose checksum from a register of 0 is that of `bytes` with
 * `seed`. Returns how many they are.
 */
function foldInto(
  memory: Uint8Array,
  fold: Exports["fold"],
  bytes: Uint8Array,
  seed: number,
): number {
  const { buffer, byteOffset } = bytes;
  const dropped = bytes.length - restBytes - (bytes.length % laneBytes);
  memory.fill(0, 0, sliceStart);
  for (let start = 0; start < dropped; start += sliceBytes) {
    const length = Math.min(sliceBytes, dropped - start);
    memory.set(new Uint8Array(buffer, byteOffset + start, length), sliceStart);
    for (let at = 0; start === 0 && at < 4; at++) {
      memory[sliceStart + at] = (bytes[at] ?? 0) ^ (~seed >>> (8 * at));
    }
    fold(sliceStart, 0, sliceStart + length);
    memory.copyWithin(0, length, sliceStart + length);
  }
  // The bytes that stay add nothing to one another.
  const left = bytes.length - dropped;
  memory.fill(0, sliceStart, sliceStart + restBytes);
  memory.set(new Uint8Array(buffer, byteOffset + dropped, left), restStart);
  fold(restStart, 0, restStart + restBytes);
  return left;
}

function instantiate(): Exports | undefined {
  if (isAddressSpaceLimited()) return undefined;
  try {
    return new WebAssembly.Instance(new WebAssembly.Module(moduleBytes())).exports;
  } catch (error) {
    ignoreError(error);
    return undefined;
  }
}

/** As much of Node.js as is used here. A browser has no `process`. */
declare const process:
  | { getBuiltinModule?(name: "node:fs"): { readFileSync(path: string, as: "latin1"): string } }
  | undefined;

/**
 * Whether Linux limits the addresses of this process, as with `ulimit -v`. A runtime reserves up to 10 GiB of
 * them for each memory of WebAssembly, and the application may need those, if only for `fetch`.
 *
 * This is no port, since any entry of the library, on any thread, may be the first to compute a checksum, and
 * the answer changes no result.
 */
function isAddressSpaceLimited(): boolean {
  if (typeof process === "undefined") return false;
  try {
    const limits = process
      .getBuiltinModule?.("node:fs")
      .readFileSync("/proc/self/limits", "latin1");
    return /^Max address space\s+\d/m.test(limits ?? "");
  } catch (error) {
    ignoreError(error);
    return false;
  }
}

/** A module with the `Exports`. */
function moduleBytes(): Uint8Array {
  const threeIntegers = [0x60, 3, 0x7f, 0x7f, 0x7f];
  const named = (name: string): number[] => sized(Array.from(name, (char) => char.charCodeAt(0)));
  // Neither function has further locals.
  const code = (body: number[]): number[] => sized([0, ...body, 0x0b]);
  return Uint8Array.from([
    ...[0, 0x61, 0x73, 0x6d, 1, 0, 0, 0],
    ...[1, ...sized([2, ...threeIntegers, 0, ...threeIntegers, 1, 0x7f])], // the types of both functions
    ...[3, ...sized([2, 0, 1])], // a function of each type
    ...[5, ...sized([1, 1, 1, 1])], // a memory of exactly one page
    ...[7, ...sized([3, ...named("fold"), 0, 0, ...named("sum"), 0, 1, ...named("memory"), 2, 0])],
    ...[10, ...sized([2, ...code(foldBody()), ...code(sumBody())])],
  ]);
}

/** The second and the third parameter of both functions. */
const from = 1;
const until = 2;

/** The codes of instructions. Those that load are followed by an offset. */
const op = {
  loop: [0x03, 0x40],
  if: [0x04, 0x40],
  end: [0x0b],
  repeatIf: [0x0d, 0],
  /** From within an `if`. */
  repeat: [0x0c, 1],
  get: [0x20],
  set: [0x21],
  loadWord: [0x28, 0],
  loadByte: [0x2d, 0],
  /** A signed varint follows: up to 63 in one byte, and 255 as 0xff and 1. */
  constant: [0x41],
  less: [0x49],
  atMost: [0x4d],
  add: [0x6a],
  and: [0x71],
  xor: [0x73],
  shiftLeft: [0x74],
  shiftRight: [0x76],
  loadLane: [0xfd, 0, 0],
  storeLane: [0xfd, 0x0b, 0, 0],
  xorLanes: [0xfd, 0x51],
};

function foldBody(): number[] {
  const to = 0;
  const lane = (local: number, offset: number) => [op.get, local, op.loadLane, leb(offset)];
  return [
    [op.loop, op.get, to, ...lane(to, 0)],
    ...distances.map((distance) => [...lane(from, restBytes - distance), op.xorLanes]),
    [op.storeLane, advance(to, laneBytes), advance(from, laneBytes)],
    [op.get, to, op.get, until, op.less, op.repeatIf, op.end],
  ].flat(2);
}

/** Takes eight bytes at a time, each through a table of its own, then four, and the last few one by one. */
function sumBody(): number[] {
  const crc = 0;
  const shifted = (count: number) => [op.get, crc, op.constant, 8 * count, op.shiftRight];
  // The first four bytes of a slice have been added to the register, and the others are still in the memory.
  const byteAt = (place: number) =>
    place < 4
      ? [...shifted(place), op.constant, 0xff, 1, op.and]
      : [op.get, from, op.loadByte, place];
  const lookUp = (place: number, table: number) => [
    ...byteAt(place),
    ...[op.constant, 2, op.shiftLeft, op.loadWord, leb(tablesStart + table * tableBytes)],
  ];
  const slices = (count: number) => [
    [op.loop, op.get, from, op.constant, count, op.add, op.get, until, op.atMost, op.if],
    [op.get, crc, op.get, from, count < 4 ? op.loadByte : op.loadWord, 0, op.xor, op.set, crc],
    count < 4 ? shifted(count) : [op.constant, 0],
    ...Array.from({ length: count }, (_, place) => [...lookUp(place, count - 1 - place), op.xor]),
    [op.set, crc, advance(from, count), op.repeat, op.end, op.end],
  ];
  return [...slices(8), ...slices(4), ...slices(1), [op.get, crc]].flat(2);
}

function advance(local: number, count: number): number[] {
  return [op.get, local, op.constant, count, op.add, op.set, local].flat();
}

function sized(bytes: readonly number[]): number[] {
  return [...leb(bytes.length), ...bytes];
}

function leb(number: number): number[] {
  return number < 0x80 ? [number] : [0x80 | (number & 0x7f), ...leb(number >>> 7)];
}
