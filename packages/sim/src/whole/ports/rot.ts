import { viewOf } from "@quorate/core";
import type { MemoryDisk } from "@quorate/wal/testing";

/** Which part of a disk is damaged. */
export type RotPart =
  /** Anything that was written. */
  | "any"
  /** The header of a segment of the log. */
  | "header"
  /** The head of a batch, except for the last one. */
  | "head"
  /** The entries of a batch. */
  | "payload"
  /** The end of a batch. */
  | "trailer"
  /** The last batch. */
  | "tail"
  | "snapshot";

/** All parts. */
export const rotParts: readonly RotPart[] = [
  "any",
  "header",
  "head",
  "payload",
  "trailer",
  "tail",
  "snapshot",
];

/** Where and how a disk is damaged. */
export interface Rot {
  readonly part: RotPart;
  /** The position among all bytes of such parts, in millionths. */
  readonly perMillion: number;
  /** Which bit of each byte is flipped. */
  readonly bit: number;
  /** How many bytes are damaged from there on; damage never reaches into the last batch or beyond it. */
  readonly bytes: number;
}

/** A range of bytes in a file, from `from` up to, but not including, `to`. */
interface Range {
  readonly name: string;
  readonly from: number;
  readonly to: number;
  /** The furthest end of damage that starts here; `to` by default. */
  readonly end?: number;
}

/** Flips durable bits in data that was written. Returns false if there is no such part. */
export async function turnBits(disk: MemoryDisk, rot: Rot): Promise<boolean> {
  const ranges = rangesOf(disk, (await disk.list()).toSorted(), rot.part);
  const size = ranges.reduce((sum, { from, to }) => sum + to - from, 0);
  let skip = Math.floor((size * rot.perMillion) / 1_000_000);
  for (const { name, from, to, end = to } of ranges) {
    if (skip >= to - from) {
      skip -= to - from;
      continue;
    }
    const bytes = disk.readFile(name);
    const first = from + skip;
    for (let at = first; at < Math.min(first + rot.bytes, end); at++) {
      bytes[at] = (bytes[at] ?? 0) ^ (1 << rot.bit);
    }
    disk.writeFile(name, bytes);
    return true;
  }
  return false;
}

function rangesOf(disk: MemoryDisk, names: readonly string[], part: RotPart): readonly Range[] {
  const segments = names.filter((name) => name.endsWith(".wal"));
  switch (part) {
    case "any":
      return names.flatMap((name) => written(name, disk.readFile(name)));
    case "header":
      return segments.map((name) => ({ name, from: 0, to: segmentHeaderBytes }));
    case "snapshot":
      return names
        .filter((name) => name.endsWith(".qsnap"))
        .map((name) => ({ name, from: 0, to: disk.readFile(name).length }));
    default: {
      const batches = segments.flatMap((name) => batchesIn(name, disk.readFile(name)));
      const last = batches.at(-1);
      if (last === undefined) return [];
      if (part === "tail") return [last.whole];
      if (part === "head") batches.pop();
      return batches.map((batch): Range => {
        if (batch === last) return batch[part];
        // Damage to several successive batches does not reach the last one.
        const end = batch.whole.name === last.whole.name ? last.whole.from : batch.segmentEnd;
        return { ...batch[part], end };
      });
    }
  }
}

// As specified in the log's `FORMAT.md`.
const segmentHeaderBytes = 1024;
const versionOffset = 8;
const sectorBytes = 512;
const stampBytes = 16;
const alignmentBytes = 16;
const batchHeadBytes = 80;
const trailerBytes = 16;
const payloadLengthOffset = 12;
const batchMarker = "BTCH";

/** The position of a batch, and of its parts. */
interface BatchRanges {
  readonly whole: Range;
  /** The end of the segment. */
  readonly segmentEnd: number;
  readonly head: Range;
  readonly payload: Range;
  readonly trailer: Range;
}

/** The batches of a segment that can be recognized by their heads. Their parts include stamps in between. */
function batchesIn(name: string, bytes: Uint8Array): readonly BatchRanges[] {
  const view = viewOf(bytes);
  const contentBytes = sectorBytes - (bytes[versionOffset] === 3 ? 0 : stampBytes);
  const after = (offset: number, length: number): number => {
    const stampCount = Math.floor(((offset % sectorBytes) + length) / contentBytes);
    return offset + length + stampCount * (sectorBytes - contentBytes);
  };
  const batches: BatchRanges[] = [];
  for (let from = segmentHeaderBytes; from + batchHeadBytes + trailerBytes <= bytes.length;) {
    const marker = String.fromCharCode(...bytes.subarray(from, from + batchMarker.length));
    const payloadBytes = view.getUint32(from + payloadLengthOffset, true);
    const padded = Math.ceil(payloadBytes / alignmentBytes) * alignmentBytes;
    const trailer = after(from, batchHeadBytes + padded);
    const to = trailer + trailerBytes;
    if (marker !== batchMarker || to > bytes.length) {
      from = after(from, alignmentBytes);
      continue;
    }
    const payload = after(from, batchHeadBytes);
    batches.push({
      whole: { name, from, to },
      segmentEnd: bytes.length,
      head: { name, from, to: after(from, batchHeadBytes - 1) + 1 },
      payload: { name, from: payload, to: after(payload, payloadBytes) },
      trailer: { name, from: trailer, to },
    });
    from = after(trailer, trailerBytes);
  }
  return batches;
}

/** Everything except the most frequent contents of a file, with which it is filled before it is written. */
function written(name: string, bytes: Uint8Array): readonly Range[] {
  const counts = new Map<string, number>();
  const blocks: string[] = [];
  for (let offset = 0; offset < bytes.length; offset += alignmentBytes) {
    const block = bytes.subarray(offset, offset + alignmentBytes).join(",");
    blocks.push(block);
    counts.set(block, (counts.get(block) ?? 0) + 1);
  }
  const [fill] = [...counts].sort(([, a], [, b]) => b - a)[0] ?? [];
  return blocks.flatMap((block, place) => {
    const from = place * alignmentBytes;
    return block === fill
      ? []
      : [{ name, from, to: Math.min(from + alignmentBytes, bytes.length) }];
  });
}
