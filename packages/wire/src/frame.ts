import { assert, at, joinChunks, RaftError } from "@quorate/core";
import { crc32c, crc32cBetween, crc32cDifferenceAfter } from "./crc32c.ts";
import { malformed, viewOf } from "./protobuf.ts";

/**
 * What a frame carries:
 *
 * - `hello`, `welcome` and `refusal` belong to the handshake of a connection.
 * - `raft` carries a batch of messages.
 * - `forward` carries a command to the leader, and `forward-result` what became of it.
 * - The `snapshot-` types carry the state that a follower needs in place of the log.
 * - `call` and `call-result` carry anything else that one replica asks of another.
 * - `probe` only tests its connection.
 * - `groups` carries what the groups of one host send to those of another.
 * - `piece` carries a fragment of a large frame, and `piece-receipt` confirms it.
 */
export type FrameType = (typeof frameTypes)[number];

/** The types of frames. Their numbers in `FORMAT.md` are positions in this list plus one. */
export const frameTypes = [
  "hello",
  "welcome",
  "refusal",
  "raft",
  "forward",
  "forward-result",
  "snapshot-offer",
  "snapshot-chunk",
  "snapshot-receipt",
  "call",
  "call-result",
  "probe",
  "groups",
  "piece",
  "piece-receipt",
] as const;

/** Whether frames of `type` belong to the handshake of a connection, and have no place after it. */
export function isOfHandshake(type: FrameType): boolean {
  return type === "hello" || type === "welcome" || type === "refusal";
}

/** One complete frame, with its checksum verified. */
export interface Frame {
  readonly type: FrameType;
  readonly payload: Uint8Array;
}

/** How many bytes precede the payload of a frame. */
export const frameHeaderBytes = 16;

/** The version of the frame format that is written, and the only one that is read. */
export const frameVersion = 1;

/** The longest payload that a header can announce, in bytes. */
export const framePayloadBytesMax = 0xffff_ffff;

/** The first two bytes of every frame of every version: "QF". */
const magicFirst = 0x51;
const magicSecond = 0x46;

/** Where the fields of a header begin. All numbers are big-endian. */
const versionOffset = 2;
const typeOffset = 3;
const lengthOffset = 4;
const payloadChecksumOffset = 8;
const headerChecksumOffset = 12;

/** What a header says about the payload that follows it. */
export interface FrameHeader {
  readonly type: FrameType;
  readonly payloadBytes: number;
  readonly payloadChecksum: number;
}

/**
 * A frame of `type` whose payload is `chunks` in a row: a header and the same chunks, uncopied. Throws
 * `too_large` if the payload exceeds `framePayloadBytesMax`; receivers accept less than that.
 */
export function encodeFrame(type: FrameType, chunks: readonly Uint8Array[]): Uint8Array[] {
  return sealFrame(type, chunks.toSpliced(0, 0, new Uint8Array(frameHeaderBytes)));
}

/**
 * Makes a frame of `chunks`, whose first 16 bytes were left free for the header, and returns them. The
 * payload is not read if its `checksum` is known. Throws like `encodeFrame`.
 */
export function sealFrame(type: FrameType, chunks: Uint8Array[], checksum?: number): Uint8Array[] {
  const payloadBytes = bytesOf(chunks) - frameHeaderBytes;
  if (payloadBytes > framePayloadBytesMax) {
    throw new RaftError("too_large", `a frame cannot hold a payload of ${payloadBytes} bytes`);
  }
  const first = at(chunks, 0);
  first[0] = magicFirst;
  first[1] = magicSecond;
  first[versionOffset] = frameVersion;
  first[typeOffset] = frameTypes.indexOf(type) + 1;
  writeUint32(first, lengthOffset, payloadBytes);
  writeChecksums(first, checksum ?? sumPayload(chunks));
  return chunks;
}

function sumPayload(chunks: readonly Uint8Array[]): number {
  const first = at(chunks, 0);
  let checksum = crc32cBetween(first, frameHeaderBytes, first.length);
  for (let i = 1; i < chunks.length; i++) checksum = crc32c(at(chunks, i), checksum);
  return checksum;
}

/** The checksum of the payload, according to the header at the start of `bytes`. Verifies nothing. */
export function payloadChecksumOf(bytes: Uint8Array): number {
  return readUint32(bytes, payloadChecksumOffset);
}

/**
 * Corrects the checksums in `changed`: a copy of how the frame that begins with `original` begins, in which
 * bytes of the payload before `end` were changed. The rest of the payload is not read again.
 */
export function resealFrame(changed: Uint8Array, original: Uint8Array, end: number): void {
  const difference =
    crc32cBetween(changed, frameHeaderBytes, end) ^ crc32cBetween(original, frameHeaderBytes, end);
  const restBytes = frameHeaderBytes + readUint32(original, lengthOffset) - end;
  const checksum = readUint32(original, payloadChecksumOffset);
  writeChecksums(changed, checksum ^ crc32cDifferenceAfter(difference, restBytes));
}

function writeChecksums(header: Uint8Array, payloadChecksum: number): void {
  writeUint32(header, payloadChecksumOffset, payloadChecksum);
  writeUint32(header, headerChecksumOffset, crc32cBetween(header, 0, headerChecksumOffset));
}

/**
 * The header at `start`, which must be complete. Throws `malformed` if it is not a header or does
 * not match its checksum, and `unsupported_version`.
 */
export function decodeHeader(bytes: Uint8Array, start: number): FrameHeader {
  assert(bytes.length - start >= frameHeaderBytes, "a header is decoded once it is whole");
  if (bytes[start] !== magicFirst || bytes[start + 1] !== magicSecond) {
    throw malformed("these bytes begin no frame");
  }
  const version = bytes[start + versionOffset] ?? 0;
  if (version !== frameVersion) {
    const detail = `a frame has version ${version}, not ${frameVersion}`;
    throw new RaftError("unsupported_version", detail);
  }
  const checksum = crc32cBetween(bytes, start, start + headerChecksumOffset);
  if (checksum !== readUint32(bytes, start + headerChecksumOffset)) {
    throw malformed("the header of a frame does not match its checksum");
  }
  const number = bytes[start + typeOffset] ?? 0;
  const type = frameTypes[number - 1];
  if (type === undefined) throw malformed(`the frame type ${number} is unknown`);
  return {
    type,
    payloadBytes: readUint32(bytes, start + lengthOffset),
    payloadChecksum: readUint32(bytes, start + payloadChecksumOffset),
  };
}

/**
 * The type of a frame that `encodeFrame` made, for code that passes it on; undefined if its first
 * chunk does not hold a complete header. Verifies nothing.
 */
export function frameTypeOf(frame: readonly Uint8Array[]): FrameType | undefined {
  const header = frame[0];
  if (header === undefined || header.length < frameHeaderBytes) return undefined;
  return frameTypes[(header[typeOffset] ?? 0) - 1];
}

// Byte by byte: creating a DataView for so few bytes takes longer than all else done with them.
function writeUint32(bytes: Uint8Array, offset: number, value: number): void {
  bytes[offset] = value >>> 24;
  bytes[offset + 1] = value >>> 16;
  bytes[offset + 2] = value >>> 8;
  bytes[offset + 3] = value;
}

function readUint32(bytes: Uint8Array, offset: number): number {
  let value = 0;
  for (let i = 0; i < 4; i++) value = (value << 8) | (bytes[offset + i] ?? 0);
  return value >>> 0;
}

/** The frame of `header` and `payload`. Throws `malformed` if the checksum does not match. */
export function verifyFrame(header: FrameHeader, payload: Uint8Array): Frame {
  assert(payload.length === header.payloadBytes, "a frame is verified once it is whole");
  if (crc32c(payload) !== header.payloadChecksum) {
    throw malformed("the payload of a frame does not match its checksum");
  }
  return { type: header.type, payload };
}

/**
 * The only frame in `frame`, for networks that carry frames whole. The payload aliases the bytes;
 * chunks, as from `encodeFrame`, are first copied into one buffer.
 *
 * Throws `malformed`, also if there are fewer or more bytes than the frame has, and
 * `unsupported_version`.
 */
export function decodeFrame(frame: Uint8Array | readonly Uint8Array[]): Frame {
  const bytes = frame instanceof Uint8Array ? frame : joinChunks(frame);
  if (bytes.length < frameHeaderBytes) throw malformed("a frame is cut short");
  const header = decodeHeader(bytes, 0);
  if (bytes.length - frameHeaderBytes !== header.payloadBytes) {
    throw malformed(
      `a frame announces ${header.payloadBytes} bytes and has another number of them`,
    );
  }
  return verifyFrame(header, viewOf(bytes, frameHeaderBytes, bytes.length));
}

/** The total length of `chunks`. */
export function bytesOf(chunks: readonly Uint8Array[]): number {
  let bytes = 0;
  for (let i = 0; i < chunks.length; i++) bytes += at(chunks, i).length;
  return bytes;
}
