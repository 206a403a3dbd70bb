import { isSafe, type NodeId, RaftError, sameBytes, viewOf } from "@quorate/core";
import { crc32c } from "@quorate/wire";
import { getUint64, setUint64 } from "./bytes.ts";
import { corrupt } from "./damage.ts";

/** Whose log this is. All files of a log agree on it. */
export interface WalIdentity {
  /** Names the cluster: 1 to 255 UTF-16 code units. */
  readonly clusterId: string;
  readonly nodeId: NodeId;
}

/** What every file of a log begins with. Layout: FORMAT.md, "Header". */
export interface FileHeader {
  /** The number that is also in the file's name. */
  readonly sequence: number;
  readonly identity: WalIdentity;
  /** 16 bytes drawn when the log was created: a wiped disk under an old id has different ones. */
  readonly incarnation: Uint8Array;
  /** 16 bytes with a meaning that depends on the kind of file. */
  readonly mark: Uint8Array;
}

/** Which file of which log a header says it is. */
type FileOwner = Pick<FileHeader, "sequence" | "identity" | "incarnation">;

/** How to recognize files of one kind. */
export interface HeaderKind {
  /** The first 8 bytes of every file of this kind. */
  readonly magic: Uint8Array;
  /** What error messages call such a file. */
  readonly noun: string;
  /** The versions of its format that can be read. */
  readonly versions: readonly number[];
}

/** The length of a header. */
export const fileHeaderBytes = 1024;
/** The length of an incarnation. */
export const incarnationBytes = 16;
/** The longest cluster id, in UTF-16 code units. */
export const clusterIdUnitsMax = 255;
/** Where the fields that depend on the kind of file begin. Unused ones are zeros. */
export const ownFieldsOffset = 584;

const crcOffset = 12;
const clusterIdOffset = 68;

/** The bytes of a header without the fields of its kind. Seal it once those are set. */
export function encodeFileHeader(
  kind: HeaderKind,
  version: number,
  header: FileHeader,
): Uint8Array {
  const bytes = new Uint8Array(fileHeaderBytes);
  const view = viewOf(bytes);
  const { clusterId, nodeId } = header.identity;
  bytes.set(kind.magic, 0);
  view.setUint32(8, version, true);
  setUint64(view, 16, header.sequence);
  setUint64(view, 24, nodeId);
  bytes.set(header.incarnation, 32);
  bytes.set(header.mark, 48);
  view.setUint32(64, clusterId.length, true);
  for (let unit = 0; unit < clusterId.length; unit++) {
    view.setUint16(clusterIdOffset + 2 * unit, clusterId.charCodeAt(unit), true);
  }
  return bytes;
}

/** Writes the checksum of all other bytes of a header into it. */
export function sealFileHeader(bytes: Uint8Array): void {
  viewOf(bytes).setUint32(crcOffset, headerCrc(bytes), true);
}

/**
 * Reads a header back, without the fields of its kind. Throws `corrupt` for bytes that are no
 * header or do not match their checksum, and `unsupported_version` for an intact header of another
 * version; `name` is for the message.
 */
export function decodeFileHeader(
  kind: HeaderKind,
  bytes: Uint8Array,
  name: string,
): FileHeader & { readonly version: number } {
  const { magic, noun, versions } = kind;
  if (bytes.length < fileHeaderBytes) throw corrupt(name, 0, `the ${noun} header is cut short`);
  const view = viewOf(bytes);
  if (!sameBytes(bytes.subarray(0, 8), magic)) {
    throw corrupt(name, 0, `this is not a ${noun} of a log`);
  }
  if (view.getUint32(crcOffset, true) !== headerCrc(bytes)) {
    throw corrupt(name, 0, `the ${noun} header does not match its checksum`);
  }
  const version = view.getUint32(8, true);
  if (!versions.includes(version)) {
    throw new RaftError(
      "unsupported_version",
      `${name} has format version ${version}, this program reads version ${versions.join(" or ")}`,
    );
  }
  const sequence = getUint64(view, 16);
  const nodeId = getUint64(view, 24);
  const units = view.getUint32(64, true);
  if (!isSafe(sequence) || !isSafe(nodeId) || units > clusterIdUnitsMax) {
    throw corrupt(name, 0, `the ${noun} header holds a number out of range`);
  }
  let clusterId = "";
  for (let unit = 0; unit < units; unit++) {
    clusterId += String.fromCharCode(view.getUint16(clusterIdOffset + 2 * unit, true));
  }
  return {
    version,
    sequence,
    identity: { clusterId, nodeId },
    incarnation: bytes.slice(32, 48),
    mark: bytes.slice(48, 64),
  };
}

/**
 * Refuses file `name` unless its header says what is `wanted`. Throws `wrong_identity` for a file
 * of another node, cluster or incarnation, and `corrupt` for one under another file's name.
 */
export function checkFileHeader(
  kind: HeaderKind,
  header: FileOwner,
  name: string,
  wanted: FileOwner,
): void {
  const { clusterId, nodeId } = header.identity;
  const { identity, incarnation, sequence } = wanted;
  if (clusterId !== identity.clusterId || nodeId !== identity.nodeId) {
    throw new RaftError(
      "wrong_identity",
      `${name} belongs to node ${nodeId} of cluster ${JSON.stringify(clusterId)}, ` +
        `but node ${identity.nodeId} of cluster ${JSON.stringify(identity.clusterId)} was started on it: ` +
        `${nodeId === identity.nodeId ? "correct its cluster id, or " : ""}give it a directory of its own`,
    );
  }
  if (!sameBytes(incarnation, header.incarnation)) {
    throw new RaftError(
      "wrong_identity",
      `${name} belongs to another incarnation of this node's log`,
    );
  }
  if (header.sequence !== sequence) {
    throw corrupt(name, 0, `this is ${kind.noun} ${header.sequence} under another one's name`);
  }
}

/** The seed of the checksums inside a file, so that bytes from one file are valid in no other. */
export function fileSeed(header: Pick<FileHeader, "incarnation" | "sequence">): number {
  const sequence = new Uint8Array(8);
  setUint64(viewOf(sequence), 0, header.sequence);
  return crc32c(sequence, crc32c(header.incarnation));
}

function headerCrc(bytes: Uint8Array): number {
  const start = crc32c(bytes.subarray(0, crcOffset));
  return crc32c(bytes.subarray(crcOffset + 4, fileHeaderBytes), start);
}
