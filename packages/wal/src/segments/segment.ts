import { isSafe, sameBytes, viewOf } from "@quorate/core";
import { crc32c } from "@quorate/wire";
import { ascii, getUint64, setUint64 } from "../files/bytes.ts";
import {
  decodeFileHeader,
  encodeFileHeader,
  fileHeaderBytes,
  fileSeed,
  type HeaderKind,
  sealFileHeader,
  type WalIdentity,
} from "../files/header.ts";
import { fileName } from "../files/name.ts";

/** What the head of a segment says. Layout: FORMAT.md, "Header". */
export interface SegmentHeader {
  /** The version of the segment's format. @internal */
  readonly version: number;
  /** Whether its file was not filled, so that sectors that were never written are zeros. @internal */
  readonly isSparse: boolean;
  /** The segment's place in the log, from 1, without gaps. */
  readonly sequence: number;
  readonly identity: WalIdentity;
  /** 16 bytes drawn when the log was created: a wiped disk under an old id has different ones. */
  readonly incarnation: Uint8Array;
  /** 16 bytes, never all zero, that stand for space where nothing has been written yet. */
  readonly fill: Uint8Array;
}

/** The newest version of the format of segments. */
export const segmentVersion = 4;
/** The unit in which the disk keeps or loses unsynced bytes. */
export const sectorBytes = 512;
/** The first page of a segment is filled at once. The rest is filled later, or is a hole. */
export const pageBytes = 4096;
/** Batches start at multiples of this, so that its part in any sector has space for a whole fill. */
export const alignmentBytes = 16;
/** The length of a segment's header, and so the offset of its first batch. */
export const segmentHeaderBytes: number = fileHeaderBytes;
/** How to recognize segments. */
export const segmentKind: HeaderKind = {
  magic: ascii("QUORATE\0"),
  noun: "segment",
  versions: [3, segmentVersion],
};

/** The header of segment `sequence`, with a fill derived from the incarnation and the sequence number. */
export function newSegmentHeader(
  identity: WalIdentity,
  incarnation: Uint8Array,
  sequence: number,
): SegmentHeader {
  return segmentHeaderOf({ version: segmentVersion, sequence, identity, incarnation });
}

/** Like `newSegmentHeader`, for any version, and for a sparse file. */
export function segmentHeaderOf(
  fields: Omit<SegmentHeader, "fill" | "isSparse">,
  isSparse = false,
): SegmentHeader {
  return { ...fields, isSparse, fill: fillOf(fields, isSparse) };
}

/** Whether `bytes` are the fill of a segment of the same log before that of `header`. */
export function isEarlierFill(header: SegmentHeader, bytes: Uint8Array): boolean {
  const sequence = getUint64(viewOf(bytes), 8);
  if (!isSafe(sequence) || sequence >= header.sequence) return false;
  const earlier = { ...header, sequence };
  return sameBytes(bytes, fillOf(earlier, false)) || sameBytes(bytes, fillOf(earlier, true));
}

function fillOf(header: Omit<SegmentHeader, "fill" | "isSparse">, isSparse: boolean): Uint8Array {
  const fill = new Uint8Array(alignmentBytes);
  const view = viewOf(fill);
  const seed = fileSeed(header);
  for (let word = 0; word < 4; word++) {
    view.setUint32(4 * word, crc32c(Uint8Array.of(word, isSparse ? 0xf2 : 0xf1), seed), true);
  }
  view.setUint8(0, view.getUint8(0) | 1);
  if (header.version !== 3) setUint64(view, 8, header.sequence);
  return fill;
}

/** Encodes the header of a segment, which is `segmentHeaderBytes` long. */
export function encodeSegmentHeader(header: SegmentHeader): Uint8Array {
  // A header that a program has put together has no version.
  const version = header.version === 3 ? 3 : segmentVersion;
  const bytes = encodeFileHeader(segmentKind, version, { mark: header.fill, ...header });
  sealFileHeader(bytes);
  return bytes;
}

/**
 * Decodes the header of a segment. Throws as `decodeFileHeader` does; `name` is used in the
 * message.
 */
export function decodeSegmentHeader(bytes: Uint8Array, name: string): SegmentHeader {
  const { mark, ...header } = decodeFileHeader(segmentKind, bytes, name);
  const isSparse = header.version !== 3 && sameBytes(mark, fillOf(header, true));
  return { isSparse, fill: mark, ...header };
}

/** The name of segment `sequence`. */
export function segmentName(sequence: number): string {
  return fileName("wal", sequence);
}
