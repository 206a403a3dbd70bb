import {
  assert,
  decodeConfState,
  emptyConfState,
  encodeConfState,
  type InstallSnapshot,
  type Snapshot,
  snapshotFlaw,
} from "@quorate/core";
import { malformed, prefixedBytes, varintBytes, writeBytes, writeField } from "./protobuf.ts";
import { decodeRecord } from "./record.ts";

/** Tags of `raftpb.Snapshot`. */
const tagData = 0x0a;
const tagMetadata = 0x12;

/** Tags of `raftpb.SnapshotMetadata`. */
const tagConfState = 0x0a;
const tagIndex = 0x10;
const tagTerm = 0x18;

/**
 * The bytes of `snapshot` as `raftpb.Snapshot`: which state is meant, and the state itself only if
 * `data` holds it.
 */
export function encodeSnapshot(snapshot: Snapshot, data?: Uint8Array): Uint8Array {
  const confState = encodeConfState(snapshot.confState);
  const metadataBytes =
    3 + prefixedBytes(confState.length) + varintBytes(snapshot.index) + varintBytes(snapshot.term);
  const dataBytes = data === undefined ? 0 : 1 + prefixedBytes(data.length);
  const bytes = new Uint8Array(dataBytes + 1 + prefixedBytes(metadataBytes));
  let offset = data === undefined ? 0 : writeBytes(bytes, 0, tagData, data);
  offset = writeField(bytes, offset, tagMetadata, metadataBytes);
  offset = writeBytes(bytes, offset, tagConfState, confState);
  offset = writeField(bytes, offset, tagIndex, snapshot.index);
  offset = writeField(bytes, offset, tagTerm, snapshot.term);
  assert(offset === bytes.length, "a snapshot takes the bytes that were counted");
  return bytes;
}

/**
 * The snapshot in `bytes`, which must hold one `raftpb.Snapshot` and nothing else. Throws
 * `malformed`, also for an invalid snapshot: see `snapshotFlaw`.
 */
export function decodeSnapshot(bytes: Uint8Array): Snapshot {
  return decodeSnapshotMessage(bytes).snapshot;
}

/** Like `decodeSnapshot`, with the state if the bytes hold it. */
export function decodeSnapshotMessage(
  bytes: Uint8Array,
): Pick<InstallSnapshot, "snapshot" | "data"> {
  const [data, metadata = new Uint8Array(0)] = decodeRecord(bytes, ["bytes", "bytes"]);
  const snapshot = decodeMetadata(metadata);
  const problem = snapshotFlaw(snapshot);
  if (problem !== undefined) throw malformed(`a snapshot is impossible: ${problem}`);
  return data === undefined ? { snapshot } : { snapshot, data };
}

function decodeMetadata(bytes: Uint8Array): Snapshot {
  const fields = decodeRecord(bytes, [
    (reader) => decodeConfState(reader.bytes()),
    "number",
    "number",
  ]);
  const [confState = emptyConfState, index = 0, term = 0] = fields;
  return { index, term, confState };
}
