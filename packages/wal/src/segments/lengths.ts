/**
 * The minimum and maximum length of a log's segments, in bytes. The two are equal unless the
 * segments grow with use.
 */
export interface SegmentLengths {
  readonly least: number;
  readonly most: number;
}

/**
 * The lengths in a log that was not given one. Appends get little of the disk while a segment is filled, and
 * a log has up to two more segments than it needs: longer ones would make both worse.
 */
export const growingLengths: SegmentLengths = { least: 16 * 1024, most: 16 * 1024 * 1024 };

/** What part of the usual length is enough on a disk that has refused a segment. */
const shortShare = 1 / 8;

/**
 * The length of the segment that follows `usedBytes` of log: about as much again, so that a log under load
 * soon has long segments, and one that is hardly used takes next to no space. It is less if the disk
 * `isShortOfRoom`: a log must not outgrow a disk on which it could go on with shorter segments.
 */
export function nextLength(
  { least, most }: SegmentLengths,
  usedBytes: number,
  isShortOfRoom: boolean,
): number {
  let length = least;
  while (length < usedBytes && 2 * length <= most) length *= 2;
  return Math.max(least, isShortOfRoom ? length * shortShare : length);
}
