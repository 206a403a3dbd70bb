import { type NodeId, none, RaftError } from "@quorate/core";
import { encodeOrigin, type Origin, originProblem, readOrigin } from "./origin.ts";
import { malformed } from "./protobuf.ts";
import { decodeRecord, encodeRecord, textField } from "./record.ts";
import { addressBytesMax, addressFlaw, encodeUtf8, nameProblem } from "./utf8.ts";

/**
 * The version of what follows a handshake: the types of frames and their payloads. It must be raised when
 * an older node would misunderstand a newer one. In all versions it is field 1 of `Hello` and `Welcome`.
 */
export const protocolVersion = 2;

/** What hosts of many groups say in its place, so that they and plain replicas of any release stay apart. */
export const hostProtocolVersion = 1001;

/** The longest cluster id, in bytes of UTF-8. */
export const clusterIdBytesMax = 255;

/**
 * What is wrong with `clusterId`, in words that complete "a cluster id …", or undefined if it is
 * valid: text of 1 to `clusterIdBytesMax` bytes of UTF-8, without half a surrogate pair.
 */
export function clusterIdFlaw(clusterId: unknown): string | undefined {
  return nameProblem(clusterId, clusterIdBytesMax);
}

/** How long an incarnation is, in bytes. */
export const incarnationBytes = 16;

/** The longest name of a release, in bytes. */
const releaseBytesMax = 64;

/** The longest error code on the wire, in bytes. */
export const errorCodeBytesMax = 64;

/** The longest error message on the wire, in bytes of UTF-8. A longer one is cut. */
export const errorMessageBytesMax = 1024;

/** Opens a connection: says who calls whom, and for which cluster. */
export interface Hello {
  readonly protocolVersion: number;
  /** The cluster that the caller belongs to: see `clusterIdFlaw`. */
  readonly clusterId: string;
  /** The id of the caller, at least 1. */
  readonly from: NodeId;
  /** The id of the node that the caller believes it has reached, at least 1. */
  readonly to: NodeId;
  /**
   * The bytes that were drawn when the caller's log was created. They distinguish a wiped disk from
   * the old one.
   */
  readonly incarnation: Uint8Array;
  /** Where the caller itself can be reached, if it says so: see `addressFlaw`. */
  readonly address?: string | undefined;
  /** The origin of the caller's group, if its log records one. */
  readonly origin?: Origin | undefined;
  /** The caller's version of Quorate, such as `0.11.0`. Releases up to 0.10.0 name none. */
  readonly release?: string | undefined;
}

/** Accepts a `Hello`: frames may follow. It is repeated as long as the node that was called is alive. */
export interface Welcome {
  readonly protocolVersion: number;
  /** Identifies the log of the node that was called. Only the first welcome has it. */
  readonly incarnation?: Uint8Array | undefined;
  /** The origin of the called node's group, if its log records one. */
  readonly origin?: Origin | undefined;
  /** How many bytes have arrived after the hello. Only 0.1.0 does not say. */
  readonly received?: number | undefined;
  /** As in `Hello`, for the node that was called. Only the first welcome has it. */
  readonly release?: string | undefined;
}

/** Tests whether large packets arrive. */
export interface Probe {
  /** Whether to confirm at once whatever arrives from now on. */
  readonly prompt: boolean;
  /** Bytes without meaning that make the frame larger. */
  readonly padding: Uint8Array;
  /** Whether the connection may be confirmed less often from now on, while it carries little. */
  readonly spare?: boolean;
}

/** The most padding to send in a `Probe`, in bytes: any receiver accepts a frame of 1 KiB. */
export const paddingBytesMax = 1000;

/** Turns down a `Hello`, and ends the connection. */
export interface Refusal {
  /** An `ErrorCode`, perhaps one that this version does not know: see `isErrorCode`. */
  readonly code: string;
  /** The reason for the refusal, for people. */
  readonly message: string;
  /** Identifies the log of the node that refuses, if the hello was meant for that node. */
  readonly incarnation?: Uint8Array | undefined;
  /** The origin of the refusing node's group, if its log records one. */
  readonly origin?: Origin | undefined;
}

/**
 * The payload of a `hello` frame, as chunks. Throws `invalid_argument` if the cluster id is empty or too
 * long, an id is `none`, the incarnation is not 16 bytes long, or address or origin are invalid.
 */
export function encodeHello(hello: Hello): Uint8Array[] {
  const problem = problemOf(hello);
  if (problem !== undefined) throw new RaftError("invalid_argument", problem);
  return encodeRecord([
    hello.protocolVersion,
    encodeUtf8(hello.clusterId, clusterIdBytesMax),
    hello.from,
    hello.to,
    hello.incarnation,
    hello.address === undefined ? undefined : encodeUtf8(hello.address, addressBytesMax),
    hello.origin && encodeOrigin(hello.origin),
    undefined,
    encodeRelease(hello.release),
  ]);
}

/**
 * Decodes the `Hello` in the payload of a frame. Its `incarnation` is a view of the payload. Throws
 * `malformed` if the bytes are invalid.
 */
export function decodeHello(payload: Uint8Array): Hello {
  const fields = decodeRecord(payload, [
    "number",
    textField(clusterIdBytesMax),
    "number",
    "number",
    "bytes",
    textField(addressBytesMax),
    readOrigin,
    "forbidden",
    textField(releaseBytesMax),
  ]);
  const [version = 0, clusterId = "", from = none, to = none, incarnation, address, origin] =
    fields;
  const release = fields[8];
  const hello = {
    protocolVersion: version,
    clusterId,
    from,
    to,
    incarnation: incarnation ?? new Uint8Array(0),
    address,
    ...(origin && { origin }),
    ...(release !== undefined && { release }),
  };
  const problem = problemOf(hello);
  if (problem !== undefined) throw malformed(problem);
  return hello;
}

function encodeRelease(release: string | undefined): Uint8Array | undefined {
  return release === undefined ? undefined : encodeUtf8(release, releaseBytesMax);
}

function problemOf(hello: Hello): string | undefined {
  if (hello.from === none || hello.to === none) return "a hello names both nodes";
  if (hello.incarnation.length !== incarnationBytes) {
    return `an incarnation has ${incarnationBytes} bytes, not ${hello.incarnation.length}`;
  }
  const clusterProblem = clusterIdFlaw(hello.clusterId);
  if (clusterProblem !== undefined) return `a cluster id ${clusterProblem}`;
  const problem = hello.address === undefined ? undefined : addressFlaw(hello.address);
  return problem === undefined ? originProblem(hello.origin) : `an address ${problem}`;
}

/**
 * The payload of a `welcome` frame, as chunks. Throws `invalid_argument` if the incarnation is not
 * `incarnationBytes` long, or the origin is invalid.
 */
export function encodeWelcome(welcome: Welcome): Uint8Array[] {
  const { protocolVersion: version, incarnation, origin, received, release } = welcome;
  const problem = speakerProblem(welcome);
  if (problem !== undefined) throw new RaftError("invalid_argument", problem);
  return encodeRecord([
    version,
    incarnation,
    origin && encodeOrigin(origin),
    received,
    encodeRelease(release),
  ]);
}

/**
 * Decodes the `Welcome` in the payload of a frame. Its `incarnation` is a view of the payload.
 * Throws `malformed` if the bytes are invalid.
 */
export function decodeWelcome(payload: Uint8Array): Welcome {
  const fields = decodeRecord(payload, [
    "number",
    "bytes",
    readOrigin,
    "number",
    textField(releaseBytesMax),
  ]);
  const [version = 0, incarnation, origin, received, release] = fields;
  const welcome = {
    protocolVersion: version,
    ...(incarnation && { incarnation }),
    ...(origin && { origin }),
    ...(received !== undefined && { received }),
    ...(release !== undefined && { release }),
  };
  const problem = speakerProblem(welcome);
  if (problem !== undefined) throw malformed(problem);
  return welcome;
}

/** What is wrong with what a node says about itself when it answers. */
function speakerProblem({
  incarnation,
  origin,
}: Pick<Welcome, "incarnation" | "origin">): string | undefined {
  if (incarnation !== undefined && incarnation.length !== incarnationBytes) {
    return `an incarnation has ${incarnationBytes} bytes, not ${incarnation.length}`;
  }
  return originProblem(origin);
}

/** The payload of a `probe` frame, as chunks. */
export function encodeProbe({ prompt, padding, spare }: Probe): Uint8Array[] {
  return encodeRecord([prompt ? 1 : 0, padding, spare === true ? 1 : undefined]);
}

/**
 * Decodes the `Probe` in the payload of a frame. Its `padding` is a view of the payload. Throws
 * `malformed` if the bytes are invalid.
 */
export function decodeProbe(payload: Uint8Array): Probe {
  const fields = decodeRecord(payload, ["number", "bytes", "number"]);
  const [promptFlag = 0, padding = new Uint8Array(0), spareFlag = 0] = fields;
  return { prompt: promptFlag !== 0, padding, ...(spareFlag !== 0 && { spare: true }) };
}

/**
 * The payload of a `refusal` frame, as chunks. Code and message are cut to what the wire carries. Throws like
 * `encodeWelcome`.
 */
export function encodeRefusal(refusal: Refusal): Uint8Array[] {
  const { code, message, incarnation, origin } = refusal;
  const problem = speakerProblem(refusal);
  if (problem !== undefined) throw new RaftError("invalid_argument", problem);
  return encodeRecord([
    encodeUtf8(code, errorCodeBytesMax),
    encodeUtf8(message, errorMessageBytesMax),
    incarnation,
    origin && encodeOrigin(origin),
  ]);
}

/**
 * Decodes the `Refusal` in the payload of a frame. Its `incarnation` is a view of the payload.
 * Throws `malformed` if the bytes are invalid.
 */
export function decodeRefusal(payload: Uint8Array): Refusal {
  const fields = decodeRecord(payload, [
    textField(errorCodeBytesMax),
    textField(errorMessageBytesMax),
    "bytes",
    readOrigin,
  ]);
  const [code = "", message = "", incarnation, origin] = fields;
  const refusal = { code, message, ...(incarnation && { incarnation }), ...(origin && { origin }) };
  const problem = speakerProblem(refusal);
  if (problem !== undefined) throw malformed(problem);
  return refusal;
}
