import { type LogIndex, RaftError } from "@quorate/core";
import { ByteReader } from "@quorate/wire";
import { encodeSession, readSession } from "./snapshot.ts";
import type { SessionName, SessionView } from "./table.ts";
import { uint48Bytes, writeUint48 } from "./uint48.ts";

/**
 * The encoding of the records in which a durable state machine saves its sessions. They live in users'
 * databases, and travel to other replicas in snapshots, so the format may only change with a new version
 * number.
 *
 * ```text
 * key                               value
 * "table"                           version 00 index logTime count
 * "s" and the session in decimal    version 01 index session
 * "k" and the key in hexadecimal    version 01 index session
 *
 * size      field    value
 * 1         version  1
 * 6         index    the last log entry that used the table, or this session
 * 6         logTime  the greatest stamp of all commands
 * 6         count    how many records of sessions there are
 * the rest  session  as in snapshot.ts, except for its results: each is an `applied` result of
 *                    result.ts, or is empty if the result has been dropped
 * ```
 *
 * Numbers are big-endian. The indexes of the sessions give their order of use. A state that has never had a
 * command of a session has no records at all.
 *
 * Example: a table with two sessions at log time 1, last used by entry 258, is
 * `01 00 000000000102 000000000001 000000000002`.
 */
const version = 1;
const kinds = ["table", "session"] as const;
const headBytes: number = 2 + uint48Bytes;

/** The key of the `TableRecord`. */
export const tableKey = "table";

/** What is saved about all sessions together. */
export interface TableRecord {
  readonly kind: "table";
  readonly index: LogIndex;
  readonly logTime: number;
  readonly count: number;
}

/** What is saved about one session. */
export interface SessionRecord {
  readonly kind: "session";
  readonly index: LogIndex;
  readonly session: SessionView;
}

/** Returns the key of a session's record. It has no capitals, since some databases ignore case. */
export function recordKeyOf(name: SessionName): string {
  if (typeof name === "number") return `s${name}`;
  return `k${Array.from(name, (byte) => byte.charCodeAt(0).toString(16).padStart(2, "0")).join("")}`;
}

/** Encodes the value of a record. */
export function encodeSessionRecord(record: TableRecord | SessionRecord): Uint8Array {
  const bytes =
    record.kind === "table"
      ? new Uint8Array(headBytes + 2 * uint48Bytes)
      : encodeSession(record.session, headBytes);
  bytes.set([version, kinds.indexOf(record.kind)]);
  writeUint48(bytes, 2, record.index);
  if (record.kind === "table") {
    writeUint48(bytes, headBytes, record.logTime);
    writeUint48(bytes, headBytes + uint48Bytes, record.count);
  }
  return bytes;
}

/** Decodes the value of a record, and keeps no view of it. Throws `malformed` or `unsupported_version`. */
export function decodeSessionRecord(bytes: Uint8Array): TableRecord | SessionRecord {
  if (!ArrayBuffer.isView(bytes)) throw malformed("a value is not a Uint8Array");
  const reader = new ByteReader(bytes, { malformed });
  const found = reader.fixed(1);
  if (found !== version) {
    const what = `a record of sessions has version ${found}, this program reads version ${version}`;
    throw new RaftError("unsupported_version", `${what}; upgrade this node`);
  }
  const kind = reader.choice(kinds);
  const index = reader.fixed(uint48Bytes);
  const record =
    kind === "table"
      ? { kind, index, logTime: reader.fixed(uint48Bytes), count: reader.fixed(uint48Bytes) }
      : { kind, index, session: readSession(reader) };
  if (reader.left > 0) throw malformed("bytes follow the end of a record");
  return record;
}

/** All records of a state, with the least recently used session first. */
export interface SavedSessions {
  readonly table: TableRecord;
  readonly sessions: readonly SessionRecord[];
}

/** Reads all records of a state. Rejects with `malformed` if they cannot have been saved together. */
export async function readSessionRecords(
  values: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
): Promise<SavedSessions> {
  let table: TableRecord | undefined;
  const sessions: SessionRecord[] = [];
  for await (const value of values) {
    const record = decodeSessionRecord(value);
    if (record.kind === "session") sessions.push(record);
    else if (table === undefined) table = record;
    else throw malformed("the record of the table occurs twice");
  }
  table ??= { kind: "table", index: 0, logTime: 0, count: 0 };
  if (sessions.length !== table.count) {
    throw malformed(`the number of sessions is ${sessions.length} instead of ${table.count}`);
  }
  return { table, sessions: sessions.sort((a, b) => a.index - b.index) };
}

function malformed(detail: string): RaftError {
  return new RaftError(
    "malformed",
    `sessionRecords did not return what was to be saved (${detail}): in apply, replace or delete the ` +
      "record of every key that batch.sessionChanges returns",
  );
}
