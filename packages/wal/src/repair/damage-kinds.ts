import { type Entry, type LogIndex, none, sameBytes, type Term } from "@quorate/core";
import {
  batchBytes,
  batchHeaderBytes,
  type BatchHeader,
  beginsAnew,
  encodeBatch,
  encodeTrailer,
  recordBytesIn,
  trailerBytes,
} from "../segments/batch.ts";
import type { Disk } from "../files/disk.ts";
import { fileSeed } from "../files/header.ts";
import { patchSegment, replaceHeader } from "./rewrite-segment.ts";
import type { Segment } from "../segments/file.ts";
import { readSegment } from "../segments/reader.ts";
import { offsetAfter } from "../segments/sectors.ts";
import { type SegmentHeader, segmentName } from "../segments/segment.ts";

/** Entries that a damaged log has lost. */
export interface MissingEntries {
  readonly first: LogIndex;
  readonly last: LogIndex;
  /**
   * The term of the last missing entry. A log that holds an entry of this term at `last` holds all
   * the missing entries, exactly as this log had them (§5.3). If the term is `none`, a checksum
   * decides whether other entries are the missing ones.
   */
  readonly lastTerm: Term;
}

/** Damage to a log that can be repaired. */
export interface Damage {
  /** The file and the byte offset of the damage, for people. */
  readonly place: string;
  /**
   * The entries that must come from elsewhere. Undefined if the log itself has all that the repair
   * needs.
   */
  readonly missing: MissingEntries | undefined;
  /**
   * Repairs the damage with `entries`, which are all that is `missing`. Resolves with false, having
   * changed nothing, if they are not the entries that the log had. Rejects with what the disk
   * rejects with; the damage is then either as it was, or gone.
   */
  readonly mend: (entries: readonly Entry[]) => Promise<boolean>;
}

/** Where a batch is, or should be. */
export interface BatchPosition {
  readonly segment: Segment;
  readonly offset: number;
}

/** A complete batch, except perhaps for its trailer. */
export interface WholeBatch extends BatchPosition {
  readonly number: number;
  /** Where it ends, which may lie beyond the end of the file. */
  readonly next: number;
  readonly bytes: Uint8Array;
}

/** The header of a segment is damaged: everything in it is known from elsewhere. */
export function headerDamage(disk: Disk, header: SegmentHeader): Damage {
  const name = segmentName(header.sequence);
  return {
    place: `${name}, byte 0`,
    missing: undefined,
    mend: async () => {
      await replaceHeader(disk, header);
      return true;
    },
  };
}

/**
 * A batch was written after the last complete one, whose trailer has gone bad. Undefined if it has not, or
 * if it looks as if it was never written: then its whole sector was lost, perhaps with the last trace of
 * another batch, which would be taken for a torn one once nothing showed that it had been there.
 */
export function lostTrailer(disk: Disk, batch: WholeBatch): Damage | undefined {
  const { segment, offset, number, bytes } = batch;
  const at = offsetAfter(segment.header, offset, bytes.length - trailerBytes);
  const trailer = encodeTrailer(number, fileSeed(segment.header));
  const found = bytes.subarray(-trailerBytes);
  if (batch.next > offsetAfter(segment.header, offset, bytes.length)) return undefined;
  if (sameBytes(found, trailer) || sameBytes(found, segment.header.fill)) return undefined;
  return {
    place: `${segment.name}, byte ${at}`,
    missing: undefined,
    mend: async () => {
      await patchSegment(disk, segment, at, trailer);
      return true;
    },
  };
}

/** The payload of a batch is damaged, but its head is intact and determines the payload, bit for bit. */
export function rottenPayload(
  disk: Disk,
  place: BatchPosition,
  header: BatchHeader,
): Damage | undefined {
  const { segment, offset } = place;
  const { number, prev, hardState, entryCount } = header;
  if (entryCount === 0) return undefined;
  const missing = { first: prev.index + 1, last: prev.index + entryCount, lastTerm: none };
  return {
    place: `${segment.name}, byte ${offset}`,
    missing,
    mend: async (entries) => {
      if (recordBytesIn(segment.header, entries) !== header.payloadBytes) return false;
      const bytes = new Uint8Array(batchBytes(header.payloadBytes));
      const batch = { number, prev, entries, hardState, isReset: beginsAnew(header) };
      encodeBatch(batch, segment, bytes);
      const head = await readSegment(disk, segment, async (reader) => {
        return await reader.read(offset, batchHeaderBytes);
      });
      // The head includes the checksum of the payload.
      if (!sameBytes(bytes.subarray(0, batchHeaderBytes), head)) return false;
      await patchSegment(disk, segment, offset, bytes);
      return true;
    },
  };
}
