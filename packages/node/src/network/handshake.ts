import { isErrorCode, type NodeId, none, RaftError, shown } from "@quorate/core";
import {
  type AlertOptions,
  Alerts,
  type Introduction,
  type PeerBook,
  probeBytesMin,
  version as release,
} from "@quorate/runtime";
import {
  decodeRefusal,
  decodeWelcome,
  encodeFrame,
  encodeHello,
  encodeProbe,
  encodeRefusal,
  encodeWelcome,
  type Hello,
  hostProtocolVersion,
  type Origin,
  paddingBytesMax,
  protocolVersion,
} from "@quorate/wire";
import { isPeerAddress } from "../addresses/address.ts";

/** The largest frame during a handshake, in bytes. Nothing larger is read before it is complete. */
export const handshakeFrameBytesMax = 4096;

/** How a node identifies itself in every handshake. */
export interface Identity {
  readonly id: NodeId;
  /** The name of the group. Nodes of other groups are refused. */
  readonly clusterId: string;
  /** Identifies the node's log: 16 bytes, drawn when the log was created. */
  readonly incarnation: Uint8Array;
  /** Where the others can reach it; undefined if it cannot say. */
  readonly address: string | undefined;
  /** Where its group began; undefined until its log says so. */
  readonly origin: Origin | undefined;
  /** Whether it is a host of many groups. */
  readonly isHost?: boolean;
}

/** A connection that one side refused, and the reason. */
export interface RefusedConnection {
  /** `incoming`: this node refused the connection. `outgoing`: the other side refused this node's. */
  readonly direction: "incoming" | "outgoing";
  /** The intended peer, or the id that the other side claimed; `none` if it claimed none. */
  readonly peer: NodeId;
  /** The address of the other side. */
  readonly address: string;
  /** The reason, which names both sides of the contradiction; `error.code` distinguishes the kinds. */
  readonly error: RaftError;
}

/**
 * What the sender of `hello` says about itself. An invalid address counts as none. Copies what it keeps of
 * `hello`.
 */
export function introductionOf(hello: Hello): Introduction {
  const { from: id, address = "", incarnation, origin } = hello;
  return {
    id,
    address: isPeerAddress(address) ? address : "",
    incarnation: incarnation.slice(),
    origin,
  };
}

/** Why a node with `book` refuses the sender of `hello`, or undefined if it does not. */
export function checkHello(
  hello: Hello,
  own: Pick<Identity, "id" | "clusterId" | "isHost">,
  book: PeerBook,
): RaftError | undefined {
  const { isHost = false } = own;
  if (hello.protocolVersion === versionOf(!isHost)) {
    const [host, plain] = isHost ? [own.id, hello.from] : [hello.from, own.id];
    return new RaftError(
      "wrong_identity",
      `node ${host} is a host of many groups, and node ${plain} the replica of a single one: ` +
        "give them different addresses, or start both in the same way",
    );
  }
  if (hello.protocolVersion !== versionOf(isHost)) {
    return new RaftError(
      "unsupported_version",
      `node ${own.id} speaks version ${versionOf(isHost)} of the protocol, not ${hello.protocolVersion}`,
    );
  }
  if (hello.clusterId !== own.clusterId) {
    return new RaftError(
      "wrong_identity",
      `node ${own.id} belongs to cluster ${shown(own.clusterId)}, not to ${shown(hello.clusterId)}`,
    );
  }
  if (hello.to !== own.id) {
    return new RaftError("wrong_recipient", `this is node ${own.id}, not node ${hello.to}`);
  }
  return book.refusal(introductionOf(hello));
}

function versionOf(isHost: boolean): number {
  return isHost ? hostProtocolVersion : protocolVersion;
}

/** The frame with which `own` introduces itself to `peer`. */
export function helloFrame(own: Identity, peer: NodeId): Uint8Array {
  const { id: from, isHost = false, ...said } = own;
  const hello = { protocolVersion: versionOf(isHost), from, to: peer, release, ...said };
  return Buffer.concat(encodeFrame("hello", encodeHello(hello)));
}

/**
 * The frame that accepts a peer, and that is then sent periodically: it shows that `own` is alive, and has
 * received `received` bytes after the hello. Only the first says who `own` is.
 */
export function welcomeFrame(received = 0, own?: Partial<Identity>): Uint8Array {
  const first = own && { incarnation: own.incarnation, origin: own.origin, release };
  const welcome = encodeWelcome({ protocolVersion, received, ...first });
  return Buffer.concat(encodeFrame("welcome", welcome));
}

/**
 * Returns why the peer's welcome cannot be accepted, or undefined if it can. Throws `malformed` if
 * the payload cannot be decoded.
 */
export function checkWelcome(payload: Uint8Array): RaftError | undefined {
  const { protocolVersion: version, received } = decodeWelcome(payload);
  if (version !== protocolVersion) {
    return new RaftError(
      "unsupported_version",
      `the peer speaks version ${version} of the protocol, not ${protocolVersion}`,
    );
  }
  if (received !== undefined) return undefined;
  return new RaftError(
    "unsupported_version",
    `the peer runs Quorate 0.1.0, which cannot run beside ${release}: stop it, and start it with this version`,
  );
}

/** Frames that fill a packet, and mean nothing. */
export function probeFrames(): readonly Uint8Array[] {
  const probe = encodeProbe({ prompt: false, padding: new Uint8Array(paddingBytesMax) });
  const count = Math.ceil(probeBytesMin / paddingBytesMax);
  return Array.from({ length: count }, () => encodeFrame("probe", probe)).flat();
}

/** The frame that asks the other side to confirm everything at once. */
export function promptFrame(): readonly Uint8Array[] {
  return encodeFrame("probe", encodeProbe({ prompt: true, padding: new Uint8Array(0) }));
}

/** How many times less often a spare connection is confirmed and checked. */
export const spareFactor = 6;

/** The frame that tells the other side whether the connection is spare from now on. */
export function spareFrame(spare: boolean): readonly Uint8Array[] {
  return encodeFrame("probe", encodeProbe({ prompt: false, padding: new Uint8Array(0), spare }));
}

/** The frame with which `own`, if it says who it is, refuses a connection because of `error`. */
export function refusalFrame(error: RaftError, own: Partial<Identity> = {}): Uint8Array {
  const { incarnation, origin } = own;
  // The message of an error begins with its code, which is added again where the frame is read.
  const refusal = { code: error.code, message: error.reason, incarnation, origin };
  return Buffer.concat(encodeFrame("refusal", encodeRefusal(refusal)));
}

/** Reads the error in a refusal. Throws `malformed`. */
export function readRefusal(payload: Uint8Array): RaftError {
  const { code, message } = decodeRefusal(payload);
  if (isErrorCode(code)) return new RaftError(code, message);
  return new RaftError(
    "unsupported_version",
    `refused with the unknown code ${shown(code)}: ${message}`,
  );
}

/** How many refusals are remembered, so that they are not reported twice. */
const reportedCountMax = 1024;
/** How many refusals of incoming connections are reported per minute: strangers can make up any id. */
const incomingAlerts: AlertOptions = { windowMs: 60_000, warningCountMax: 100 };

/**
 * Reports each distinct refusal once, by direction, peer and code; a host stands for a peer that did not say
 * who it is. After a successful connection, the next refusal of that peer is reported again. The number of
 * reports about incoming connections, which may come from strangers, is limited per minute; others are
 * reported later, when they recur.
 */
export class RefusalReporter {
  readonly #report: (refusal: RefusedConnection) => void;
  readonly #reported = new Alerts({ keyCountMax: reportedCountMax });
  readonly #rate: Alerts<"incoming">;

  /** `now` is a monotonic clock, in milliseconds. */
  constructor(report: (refusal: RefusedConnection) => void, now: () => number) {
    this.#report = report;
    this.#rate = new Alerts(incomingAlerts, { now });
  }

  refused(refusal: RefusedConnection): void {
    const { direction, peer, address, error } = refusal;
    const whose = peer === none ? address.replace(/:\d+$/, "") : peer;
    const key = `${direction} ${whose} ${error.code}`;
    if (this.#reported.has(key)) return;
    if (direction === "incoming" && !this.#rate.note(direction)) return;
    this.#reported.note(key);
    this.#report(refusal);
  }

  succeeded(direction: RefusedConnection["direction"], peer: NodeId): void {
    const prefix = `${direction} ${peer} `;
    this.#reported.clearAll((key) => key.startsWith(prefix));
  }
}
