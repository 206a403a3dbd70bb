export { decodeEntry, encodeEntry } from "./entry.ts";
export { decodeHardState, encodeHardState } from "./hard-state.ts";
export { decodeMessage, encodeMessage } from "./message.ts";
export { decodeSnapshot, encodeSnapshot } from "./snapshot.ts";
export { decodeBatch, encodeBatch } from "./batch.ts";
export { type Crc32c, crc32c, useCrc32c } from "./crc32c.ts";
export {
  decodeFrame,
  encodeFrame,
  frameTypeOf,
  frameTypes,
  type Frame,
  type FrameType,
} from "./frame.ts";
export { FrameReader, type FrameReaderOptions } from "./frame-reader.ts";
export { decodeHello, encodeHello, protocolVersion, type Hello } from "./handshake.ts";
export type { Origin } from "./origin.ts";
