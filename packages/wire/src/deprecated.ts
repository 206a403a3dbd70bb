// Released names that `quorate/wire` keeps for the programs that use them. Nothing new joins them.

/** @deprecated Use `TextEncoder` and `TextDecoder`. */
export { decodeUtf8, encodeUtf8 } from "./utf8.ts";
/** @deprecated Use `encodeEntry`. */
export { writeEntry, encodedEntryBytes } from "./entry.ts";
/** @deprecated Use `encodeBatch` and `encodeFrame`. */
export { BatchFramer } from "./batch-framer.ts";
/** @deprecated Use `encodeBatch` and `encodeFrame`. */
export { referenceBytesMin } from "./chunk-writer.ts";
/** @deprecated Use a library for Protocol Buffers. */
export { ProtoReader } from "./protobuf.ts";
/** @deprecated Use a library for Protocol Buffers. */
export { encodeRecord, type FieldValue } from "./record.ts";
/** @deprecated Internal to Quorate: do not use it. */
export { addressFlaw } from "./utf8.ts";
/** @deprecated Internal to Quorate: do not use it. */
export { clusterIdFlaw } from "./handshake.ts";
