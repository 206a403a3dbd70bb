import { type NodeId, RaftError } from "@quorate/core";
import { decodeRefusal, FrameReader, incarnationBytes } from "@quorate/wire";
import type { Address } from "../addresses/address.ts";
import { newLookup } from "../addresses/name-lookup.ts";
import { PeerTls, type PeerTlsOptions } from "../tls/peers.ts";
import { dial } from "./dial.ts";
import { handshakeFrameBytesMax, helloFrame } from "./handshake.ts";

/** The node that asks. */
export interface ProbingNode {
  readonly id: NodeId;
  readonly clusterId: string;
  readonly tls?: PeerTlsOptions | undefined;
}

/**
 * Identifies the log of the node at `address`, if that has the id and the group name of `own`, and answers
 * within `timeoutMs`. A node refuses a hello with its own id, and names its log in the refusal. Rejects with
 * `invalid_options` for the certificates of `own`.
 */
export async function incarnationAt(
  address: Address,
  own: ProbingNode,
  timeoutMs: number,
): Promise<Uint8Array | undefined> {
  const { id, clusterId } = own;
  const incarnation = new Uint8Array(incarnationBytes);
  const tls = own.tls && new PeerTls(own.tls, own);
  const { socket, deadline } = dial(address, { tls, lookup: newLookup(), timeoutMs });
  const reader = new FrameReader({ frameBytesMax: handshakeFrameBytesMax });
  const identity = { id, clusterId, incarnation, address: undefined, origin: undefined };
  socket.once(tls === undefined ? "connect" : "secureConnect", () => {
    if (tls?.problemOf(socket, id) === undefined) socket.write(helloFrame(identity, id));
    else socket.destroy();
  });
  let theirs: Uint8Array | undefined;
  socket.on("data", (bytes: Buffer) => {
    try {
      const [frame] = reader.push(bytes);
      if (frame === undefined) return;
      if (frame.type === "refusal") theirs = decodeRefusal(frame.payload).incarnation;
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
    }
    socket.destroy();
  });
  await new Promise((closed) => void socket.on("error", () => {}).once("close", closed));
  clearTimeout(deadline);
  tls?.close();
  return theirs;
}
