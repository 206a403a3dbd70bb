import { at, joinChunks, RaftError, viewOf } from "@quorate/core";
import { ByteReader } from "@quorate/wire";
import { onceKeyBytesMax } from "./limits.ts";
import type { KeptResult, SessionName, SessionsView, SessionView } from "./table.ts";
import { readUint48, uint48Bytes, writeUint48 } from "./uint48.ts";

/**
 * The encoding of the state of a machine wrapped in `exactlyOnce`: first the sessions, then the state of the
 * inner machine. Snapshots outlive the program that wrote them, so the format may only change with a new
 * version number.
 *
 * ```text
 * state   := magic version tableBytes table inner
 * table   := logTime count session*
 * session := keyBytes name usedAt ttlMs floor count result*
 * result  := sequence index digest commandBytes resultBytes result
 *
 * size         field         value
 * 4            magic         "\x81qst"
 * 1            version       1
 * 6            tableBytes    how long the table is
 * 6            logTime       the greatest stamp of all commands
 * 4            count         how many sessions, or results, follow
 * 1            keyBytes      1 to 64; 0 for a session that has no key, but an index
 * keyBytes, 6  name          the key of a command that is applied once, or where the session was opened
 * 6            usedAt        log time when it was last used
 * 6            ttlMs         how long it is remembered after that
 * 6            floor         commands with a smaller number are forgotten
 * 6            sequence      the number of a command that was applied
 * 6            index         where
 * 4            digest        the CRC-32C of the command
 * 4            commandBytes  how long it was
 * 4            resultBytes   how long its result is
 * resultBytes  result        what the inner machine returned
 * the rest     inner         as the inner machine saved it
 * ```
 *
 * Numbers are big-endian. Sessions are ordered by last use, least recent first, which is the order in which
 * they are forgotten.
 *
 * Example: a table without sessions, at log time 1, before the state `hi`, is
 * `81717374 01 00000000000a 000000000001 00000000 6869`.
 *
 * A state that does not begin with the magic was saved by the inner machine before it had sessions: all of
 * it is inner state, and the table is empty.
 */
const magic = [0x81, 0x71, 0x73, 0x74] as const;
const version = 1;
const headBytes: number = magic.length + 1 + uint48Bytes;
const countBytes = 4;
/** The size of a session without its name and results, and that of a result without the machine's bytes. */
const sessionBytes: number = 1 + 3 * uint48Bytes + countBytes;
const resultHeadBytes: number = 2 * uint48Bytes + 12;

/** The size at which a chunk is handed out, in bytes. */
const chunkBytes = 64 * 1024;

/** Encodes `view` in chunks, up to where the inner state begins. */
export function* encodeSessions(view: SessionsView): Generator<Uint8Array, undefined> {
  const { logTime, sessions } = view;
  let tableBytes = uint48Bytes + countBytes;
  for (const session of sessions) tableBytes += encodedBytes(session);
  const writer = new Writer(new Uint8Array(chunkBytes));
  writer.reserve(headBytes + uint48Bytes + countBytes);
  for (const byte of magic) writer.uint8(byte);
  writer.uint8(version);
  writer.uint48(tableBytes);
  writer.uint48(logTime);
  writer.uint32(sessions.length);
  for (const session of sessions) {
    yield* writer.reserve(sessionBytes + onceKeyBytesMax);
    writeSession(writer, session);
    for (const [sequence, kept] of session.results) {
      yield* writer.reserve(resultHeadBytes + kept.result.length);
      writeResult(writer, sequence, kept);
    }
  }
  yield* writer.reserve(chunkBytes);
}

/** Encodes one session with its results, after `offset` bytes that are left to the caller. */
export function encodeSession(session: SessionView, offset: number): Uint8Array {
  const bytes = new Uint8Array(offset + encodedBytes(session));
  const writer = new Writer(bytes, offset);
  writeSession(writer, session);
  for (const [sequence, kept] of session.results) writeResult(writer, sequence, kept);
  return bytes;
}

function encodedBytes({ name, results }: SessionView): number {
  let bytes = sessionBytes + (typeof name === "string" ? name.length : uint48Bytes);
  for (const { result } of results.values()) bytes += resultHeadBytes + result.length;
  return bytes;
}

function writeSession(writer: Writer, session: SessionView): void {
  const { name, usedAt, ttlMs, floor, results } = session;
  if (typeof name === "string") {
    writer.uint8(name.length);
    for (let place = 0; place < name.length; place++) writer.uint8(name.charCodeAt(place));
  } else {
    writer.uint8(0);
    writer.uint48(name);
  }
  writer.uint48(usedAt);
  writer.uint48(ttlMs);
  writer.uint48(floor);
  writer.uint32(results.size);
}

function writeResult(writer: Writer, sequence: number, kept: KeptResult): void {
  const { index, digest, commandBytes, result } = kept;
  writer.uint48(sequence);
  writer.uint48(index);
  writer.uint32(digest);
  writer.uint32(commandBytes);
  writer.uint32(result.length);
  writer.bytes(result);
}

/** Writes into chunks, each large enough for what was reserved. */
class Writer {
  #chunk: Uint8Array;
  #view: DataView;
  #used: number;

  /** Begins at `offset` in the chunk `first`. */
  constructor(first: Uint8Array, offset = 0) {
    this.#chunk = first;
    this.#view = viewOf(first);
    this.#used = offset;
  }

  /** Reserves space for `bytes`. If they do not fit into the current chunk, that chunk is returned. */
  reserve(bytes: number): readonly Uint8Array[] {
    if (this.#used + bytes <= this.#chunk.length) return [];
    const full = this.#chunk.subarray(0, this.#used);
    this.#chunk = new Uint8Array(Math.max(chunkBytes, bytes));
    this.#view = new DataView(this.#chunk.buffer);
    this.#used = 0;
    return full.length === 0 ? [] : [full];
  }

  uint8(value: number): void {
    this.#view.setUint8(this.#used++, value);
  }

  uint32(value: number): void {
    this.#view.setUint32(this.#used, value);
    this.#used += 4;
  }

  uint48(value: number): void {
    this.#used = writeUint48(this.#chunk, this.#used, value);
  }

  bytes(value: Uint8Array): void {
    this.#chunk.set(value, this.#used);
    this.#used += value.length;
  }
}

/**
 * The sessions read from a saved state, and the part of the inner state that was in the same chunk as their
 * end.
 */
export interface ReadSessions {
  readonly view: SessionsView;
  readonly left: Uint8Array;
}

/**
 * Reads the sessions from the beginning of a saved state, taking no more of `chunks` than
 * necessary. A state that was saved without sessions gives an empty table. Rejects with `malformed`
 * if the sessions are cut short or damaged, and with `unsupported_version` if they are from a later
 * version.
 */
export async function readSessions(chunks: AsyncIterator<Uint8Array>): Promise<ReadSessions> {
  const head = await readUpTo(headBytes, new Uint8Array(0), chunks);
  if (!magic.every((byte, place) => head[place] === byte)) {
    return { view: { logTime: 0, sessions: [] }, left: head };
  }
  if (head.length < headBytes) throw malformed("it is cut short");
  const found = head[magic.length] ?? 0;
  if (found !== version) {
    const what = `the sessions have version ${found}, this program reads version ${version}`;
    throw new RaftError("unsupported_version", `${what}; upgrade this node`);
  }
  const tableBytes = readUint48(head, magic.length + 1);
  const end = headBytes + tableBytes;
  const bytes = await readUpTo(end, head, chunks);
  if (bytes.length < end) throw malformed("it is cut short");
  const view = readTable(bytes.subarray(headBytes, end));
  return { view, left: bytes.subarray(end) };
}

/** Returns `start` with further `chunks` appended, until that has `bytes` or the input ends. */
async function readUpTo(
  bytes: number,
  start: Uint8Array,
  chunks: AsyncIterator<Uint8Array>,
): Promise<Uint8Array> {
  const pieces = start.length === 0 ? [] : [start];
  for (let { length } = start; length < bytes;) {
    const next = await chunks.next();
    if (next.done === true) break;
    pieces.push(next.value);
    length += next.value.length;
  }
  return pieces.length === 1 ? at(pieces, 0) : joinChunks(pieces);
}

function readTable(bytes: Uint8Array): SessionsView {
  const reader = new ByteReader(bytes, { malformed });
  const logTime = reader.fixed(uint48Bytes);
  const count = reader.fixed(4);
  const sessions = new Map<SessionName, SessionView>();
  for (let place = 0; place < count; place++) {
    const session = readSession(reader);
    if (sessions.has(session.name)) throw malformed("a session occurs twice");
    sessions.set(session.name, session);
  }
  if (reader.left > 0) throw malformed("bytes follow the last session");
  return { logTime, sessions: [...sessions.values()] };
}

/** Reads one session with its results. */
export function readSession(reader: ByteReader): SessionView {
  const keyBytes = reader.fixed(1);
  if (keyBytes > onceKeyBytesMax) throw malformed(`a key has ${keyBytes} bytes`);
  const name =
    keyBytes === 0 ? reader.fixed(uint48Bytes) : String.fromCharCode(...reader.bytes(keyBytes));
  const usedAt = reader.fixed(uint48Bytes);
  const ttlMs = reader.fixed(uint48Bytes);
  const floor = reader.fixed(uint48Bytes);
  const count = reader.fixed(4);
  const results = new Map<number, KeptResult>();
  for (let place = 0; place < count; place++) {
    const sequence = reader.fixed(uint48Bytes);
    if (results.has(sequence)) throw malformed(`a session has the number ${sequence} twice`);
    results.set(sequence, readResult(reader));
  }
  return { name, usedAt, ttlMs, floor, results };
}

function readResult(reader: ByteReader): KeptResult {
  const index = reader.fixed(uint48Bytes);
  const [digest, commandBytes, resultBytes] = [reader.fixed(4), reader.fixed(4), reader.fixed(4)];
  // Copied: a view would keep the whole table in memory.
  return { index, digest, commandBytes, result: reader.bytes(resultBytes).slice() };
}

function malformed(detail: string): RaftError {
  return new RaftError("malformed", `these are not saved sessions: ${detail}`);
}
