import { RaftError, viewOf } from "@quorate/core";
import { crc32c, decodeUtf8, encodeUtf8 } from "@quorate/wire";
import { malformed } from "./reader.ts";

/** A state and the inputs that followed it, encoded. */
export interface FlightPart {
  readonly image: Uint8Array;
  readonly inputs: Uint8Array;
}

/** The contents of a flight record. */
export interface FlightFile {
  /**
   * One or two parts, oldest first. The inputs of the first part lead to the state of the second.
   * Empty if nothing was recorded.
   */
  readonly parts: readonly FlightPart[];
  /** The state after the last input, unless the node failed. */
  readonly end: Uint8Array | undefined;
  /** How the node failed, if it did. */
  readonly failure: string | undefined;
}

/** The first bytes of a file: "QFLIGHT" and a line feed. */
const magic = Uint8Array.of(0x51, 0x46, 0x4c, 0x49, 0x47, 0x48, 0x54, 0x0a);
/** The version of the format, which follows as one byte. Each version only adds to the one before. */
const version = 4;
const headBytes = magic.length + 1;

/**
 * The kinds of sections. Each section consists of its kind (1 byte), its length (4), its contents, and their
 * checksum (4).
 */
const sections = { image: 1, inputs: 2, end: 3, failure: 4 } as const;
const sectionBytes = 9;

/** How much of the description of a failure is kept, in bytes. */
const failureBytesMax = 4096;

/** The text by which a file describes an error. */
export function failureText({ name, message }: Error): string {
  return `${name}: ${message}`;
}

/** Encodes a flight record as the bytes of a file. */
export function encodeFlight({ parts, end, failure }: FlightFile): Uint8Array {
  const pieces: [number, Uint8Array][] = [];
  for (const { image, inputs } of parts) {
    pieces.push([sections.image, image], [sections.inputs, inputs]);
  }
  if (end !== undefined) pieces.push([sections.end, end]);
  if (failure !== undefined) pieces.push([sections.failure, encodeUtf8(failure, failureBytesMax)]);
  const length = pieces.reduce((sum, [, piece]) => sum + sectionBytes + piece.length, headBytes);
  const bytes = new Uint8Array(length);
  const view = new DataView(bytes.buffer);
  bytes.set(magic);
  bytes[magic.length] = version;
  let offset = headBytes;
  for (const [kind, piece] of pieces) {
    bytes[offset] = kind;
    view.setUint32(offset + 1, piece.length, true);
    bytes.set(piece, offset + 5);
    const sumOffset = offset + 5 + piece.length;
    view.setUint32(sumOffset, crc32c(bytes.subarray(offset, sumOffset)), true);
    offset = sumOffset + 4;
  }
  return bytes;
}

/**
 * Decodes a flight record. The result consists of views of `bytes`. Throws `malformed` if it is not
 * such a file, or was cut short, `corrupt` if a checksum does not match, and `unsupported_version`.
 */
export function decodeFlight(bytes: Uint8Array): FlightFile {
  checkHead(bytes);
  const parts: FlightPart[] = [];
  let image: Uint8Array | undefined;
  let end: Uint8Array | undefined;
  let failure: string | undefined;
  for (const { kind, piece } of readSections(bytes)) {
    if (end !== undefined || failure !== undefined) throw malformed("something follows its end");
    if (kind === sections.image && image === undefined) {
      image = piece;
    } else if (kind === sections.inputs && image !== undefined) {
      parts.push({ image, inputs: piece });
      image = undefined;
    } else if (kind === sections.end && image === undefined) {
      end = piece;
    } else if (kind === sections.failure && image === undefined) {
      failure = decodeUtf8(piece);
    } else {
      throw malformed(`a section of kind ${kind} is out of place`);
    }
  }
  if (end === undefined && failure === undefined) throw malformed("it has no end");
  return { parts, end, failure };
}

function checkHead(bytes: Uint8Array): void {
  if (bytes.length < headBytes || magic.some((byte, offset) => bytes[offset] !== byte)) {
    throw malformed("it does not begin like one");
  }
  const found = bytes[magic.length] ?? 0;
  if (found >= 1 && found <= version) return;
  throw new RaftError("unsupported_version", `a flight record of version ${found}`);
}

function* readSections(
  bytes: Uint8Array,
): Generator<{ readonly kind: number; readonly piece: Uint8Array }, void, undefined> {
  const view = viewOf(bytes);
  for (let offset = headBytes; offset < bytes.length;) {
    const leftBytes = bytes.length - offset - sectionBytes;
    if (leftBytes < 0) throw malformed("a section is cut short");
    const kind = view.getUint8(offset);
    const length = view.getUint32(offset + 1, true);
    if (length > leftBytes) throw malformed("a section is cut short");
    const end = offset + 5 + length;
    if (crc32c(bytes.subarray(offset, end)) !== view.getUint32(end, true)) {
      throw new RaftError("corrupt", `the flight record has a wrong checksum at byte ${end}`);
    }
    yield { kind, piece: bytes.subarray(offset + 5, end) };
    offset = end + 4;
  }
}
