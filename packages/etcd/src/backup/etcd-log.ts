import { crc32c } from "@quorate/wire";
import { damaged } from "../bolt/reader.ts";
import { decodeFields, type Fields } from "./records.ts";

/**
 * A file of etcd's log. Its records and all in them are protobuf.
 *
 * ```text
 * file     = (length:7 padding:1 record pad)* 0*      little-endian; the low 3 bits of `padding` count `pad`
 * record   = 1 type, 2 CRC-32C of all data so far, 3 data
 * entry    = 1 type, 3 index, 4 request               the data of type 2; entries of type 0 have a request
 * snapshot = 1 index                                  the data of type 5
 * ```
 */

const recordTypes = { entry: 2, checksum: 4, snapshot: 5 } as const;

/** How far a database has followed its log. */
export interface Applied {
  /** The index of the entry up to which the database has all changes. */
  readonly index: number;
  /**
   * Whether only changes of keys have moved `index`, as in etcd 3.4. The log then cannot show
   * whether the database lacks other changes.
   */
  readonly isForKeysOnly: boolean;
}

/** The fields of a request that change keys. */
const keyChanges = [4, 5, 6];
/**
 * The fields of a request that change keys, history, leases, users or roles. The remaining fields
 * read, log in, or concern alarms or members.
 */
const changes = [
  ...keyChanges,
  7,
  8,
  9,
  1000,
  1011,
  1100,
  1101,
  1103,
  1104,
  1105,
  1200,
  1201,
  1203,
  1204,
];

/**
 * Reads one file of etcd's log, and returns the index of the first change that the database may
 * lack, or `Infinity` if there is none. `before` is the result for the earlier files. Throws
 * `corrupt` if the file is damaged.
 *
 * Entries count whether or not the log calls them committed: etcd answers clients before it records
 * that.
 */
export function readMissedIndex(file: Buffer, applied: Applied, before: number): number {
  let missed = before;
  let checksum = 0;
  for (let offset = 0; offset + 8 <= file.length;) {
    const length = Number(file.readBigUInt64LE(offset) & 0xff_ffff_ffff_ffffn);
    if (length === 0) break;
    const end = offset + 8 + length;
    if (end > file.length) throw damaged("a record of its log is cut short");
    const record = decodeFields(file.subarray(offset + 8, end));
    offset = end + (file.readUInt8(offset + 7) & 7);
    const [type, data] = [record.count(1), record.bytes(3)];
    checksum = type === recordTypes.checksum ? record.count(2) : crc32c(data, checksum);
    if (checksum !== record.count(2)) {
      throw damaged("a record of its log does not match its checksum");
    }
    if (type === recordTypes.snapshot) {
      if (decodeFields(data).count(1) > applied.index) missed = applied.index;
    } else if (type === recordTypes.entry) {
      const entry = decodeFields(data);
      const index = entry.count(3);
      // An entry replaces all from its index on.
      if (index > missed) continue;
      missed = index > applied.index && isChange(entry, applied) ? index : Infinity;
    }
  }
  return missed;
}

function isChange(entry: Fields, { isForKeysOnly }: Applied): boolean {
  if (entry.count(1) !== 0) return false;
  const request = decodeFields(entry.bytes(4));
  // Members announce themselves in the form of etcd 2, whose field 2 is a method and whose 4 is a text.
  if (/^[A-Z]+$/.test(Buffer.from(request.bytes(2)).toString("latin1"))) return false;
  return (isForKeysOnly ? keyChanges : changes).some((field) => request.has(field));
}
