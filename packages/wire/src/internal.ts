// `@quorate/wire` within this repository: what users get, and what only our own packages may use.
export * from "./index.ts";

export { addressFlaw } from "./utf8.ts";
export { BatchFramer } from "./batch-framer.ts";
export { type ByteFormat, ByteReader } from "./byte-reader.ts";
export { referenceBytesMin } from "./chunk-writer.ts";
export { encodedEntryBytes, readCommandRecord, readEntry, writeEntry } from "./entry.ts";
export { clusterIdFlaw, hostProtocolVersion } from "./handshake.ts";
export { prefixedBytes, ProtoReader } from "./protobuf.ts";
export { decodeRecord, encodeRecord, readText } from "./record.ts";
export { decodeUtf8, encodeUtf8, nameProblem } from "./utf8.ts";
export { crc32cBetween, crc32cDifferenceAfter } from "./crc32c.ts";
export { bytesOf, payloadChecksumOf, sealFrame } from "./frame.ts";
export { FrameMemory } from "./chunk-writer.ts";
export { announcedPieceForm, mayHaveAppends, readBatch } from "./batch.ts";
export { ChunkQueue } from "./chunk-queue.ts";
export {
  decodePiece,
  decodePieceReceipt,
  framePiece,
  framePieceReceipt,
  type Piece,
  type PieceForm,
  type PieceReceipt,
  splitFrameBytesMax,
  decodeWrappedPiece,
} from "./piece.ts";
export { isOwnBuffer, ownBufferBytesMin } from "./own-buffers.ts";
export { Runs, RunWriter } from "./runs.ts";
export { encodeOrigin, originProblem, readOrigin } from "./origin.ts";
export { malformed, varintBytes, viewOf, writeField, writeRaw } from "./protobuf.ts";
export {
  anyObject,
  anything,
  checkShape,
  decodeJson,
  figure,
  flag,
  integer,
  integerFrom,
  kindOf,
  lenient,
  lenientFlag,
  limit,
  listOf,
  mismatch,
  nullish,
  objectOf,
  objectWith,
  oneOf,
  openUnion,
  optional,
  type Shape,
  text,
  textMatching,
  textUpTo,
  tupleWith,
  whole,
  word,
} from "./shape.ts";
export { wholeTimeout } from "./forward.ts";
export { frameHeaderBytes, isOfHandshake } from "./frame.ts";
export {
  clusterIdBytesMax,
  decodeProbe,
  decodeRefusal,
  decodeWelcome,
  encodeProbe,
  encodeRefusal,
  encodeWelcome,
  errorCodeBytesMax,
  errorMessageBytesMax,
  incarnationBytes,
  paddingBytesMax,
  type Probe,
  type Refusal,
  type Welcome,
} from "./handshake.ts";
export { founderCountMax, originIdBytes } from "./origin.ts";
export {
  decodeForward,
  decodeForwardResult,
  encodeForward,
  encodeForwardResult,
  forwardTimeoutMsMax,
  type Forward,
  type ForwardResult,
} from "./forward.ts";
export {
  callMethodMax,
  decodeCall,
  decodeCallResult,
  encodeCall,
  encodeCallResult,
  type Call,
  type CallResult,
} from "./call.ts";
export type { RequestFailed } from "./answer.ts";
export {
  decodeSnapshotChunk,
  decodeSnapshotOffer,
  decodeSnapshotReceipt,
  encodeSnapshotChunk,
  encodeSnapshotOffer,
  encodeSnapshotReceipt,
  snapshotIdBytes,
  type SnapshotChunk,
  type SnapshotOffer,
  type SnapshotProgress,
  type SnapshotReceipt,
} from "./snapshot-frames.ts";
export {
  decodeMembers,
  decodeMembersDelta,
  encodeMembers,
  encodeMembersDelta,
  priorityMax,
  type Member,
  type MembersDelta,
  type MemberTable,
} from "./members.ts";
export {
  decodeDigests,
  digestBytesMax,
  digestCountMax,
  encodeDigests,
  type StateDigest,
} from "./state-digest.ts";
export { addressBytesMax } from "./utf8.ts";
export { decodeGroupLabel, encodeGroupLabel, type GroupLabel } from "./group-label.ts";
export { hastenYoungCollection } from "./young-collections.ts";
