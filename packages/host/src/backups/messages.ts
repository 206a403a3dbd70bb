// The requests of the kind `backup`, and their answers. See FORMAT.md.
import { joinChunks, RaftError } from "@quorate/core";
import { decodeRecord, decodeUtf8, encodeRecord, encodeUtf8, malformed } from "@quorate/wire";
import type { SavedState } from "../api/backups.ts";
import type { GroupId } from "../api/ids.ts";

const methods = ["check", "save", "found", "read", "drop"] as const;

/** A request. Each method uses only some of the fields. */
export interface BackupRequest extends Omit<SavedState, "content"> {
  readonly method: (typeof methods)[number];
  readonly group: GroupId;
  /** The number under which the sender of a stream offers it. */
  readonly stream: number;
  /** The name that is to be restored, and how many shards it has. */
  readonly name: string;
  readonly count: number;
  /** The id of the snapshot that a founder stores. */
  readonly snapshotId: Uint8Array;
}

/** Encodes a request. A field that is left out is read as 0, or as empty. */
export function encodeBackupRequest(
  request: Pick<BackupRequest, "method"> & Partial<BackupRequest>,
): Uint8Array {
  const { method, group, stream, name, count, index, term, contentBytes, checksum } = request;
  const text = name === undefined ? undefined : encodeUtf8(name, Infinity);
  const state = [index, term, contentBytes, checksum, request.snapshotId];
  return joinChunks(encodeRecord([methods.indexOf(method), group, stream, text, count, ...state]));
}

/** Throws `malformed`, or `unsupported_version` for a method of a later version. */
export function decodeBackupRequest(bytes: Uint8Array): BackupRequest {
  const [number, group = 0, stream = 0, name, count = 0, ...state] = decodeRecord(bytes, [
    "number",
    "number",
    "number",
    "bytes",
    "number",
    "number",
    "number",
    "number",
    "number",
    "bytes",
  ]);
  const [index = 0, term = 0, contentBytes = 0, checksum = 0, id = new Uint8Array(0)] = state;
  if (number === undefined) throw malformed("a request has no method");
  const method = methods[number];
  if (method === undefined) {
    throw new RaftError("unsupported_version", "a host does not know this request: upgrade it");
  }
  const text = name === undefined ? "" : decodeUtf8(name);
  const snapshotId = Uint8Array.from(id);
  return {
    method,
    group,
    stream,
    name: text,
    count,
    index,
    term,
    contentBytes,
    checksum,
    snapshotId,
  };
}

/** Encodes an answer that is one number. */
export function encodeNumber(value: number): Uint8Array {
  return joinChunks(encodeRecord([value]));
}

/** Throws `malformed`. */
export function decodeNumber(bytes: Uint8Array): number {
  return decodeRecord(bytes, ["number"])[0] ?? 0;
}
