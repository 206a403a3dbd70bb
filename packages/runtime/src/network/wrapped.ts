import type { NodeId } from "@quorate/core";
import type { Origin } from "@quorate/wire";
import type { UsedCertificate } from "../api/certificate.ts";
import type { Network, Peer, Receiver } from "../api/ports.ts";

/** A network around another. It passes on all but opening and sending, with defaults for what is optional. */
export abstract class WrappedNetwork implements Network {
  readonly #network: Network;

  constructor(network: Network) {
    this.#network = network;
  }

  abstract open(receiver: Receiver, incarnation?: Uint8Array): Promise<void>;

  abstract send(to: NodeId, chunks: readonly Uint8Array[], onSent?: () => void): boolean;

  answers(peer: NodeId, timeoutMs: number): Promise<boolean> {
    return this.#network.answers?.(peer, timeoutMs) ?? Promise.resolve(true);
  }

  queuedBytes(peer: NodeId): number {
    return this.#network.queuedBytes?.(peer) ?? 0;
  }

  certificates(): readonly UsedCertificate[] {
    return this.#network.certificates?.() ?? [];
  }

  isNarrow(peer: NodeId): boolean {
    return this.#network.isNarrow?.(peer) ?? false;
  }

  carriesPieces(): boolean {
    return this.#network.carriesPieces?.() ?? false;
  }

  dropAppends(peer: NodeId): void {
    this.#network.dropAppends?.(peer);
  }

  setPeers(peers: readonly Peer[]): void {
    this.#network.setPeers(peers);
  }

  setRemoved(ids: readonly NodeId[]): void {
    this.#network.setRemoved(ids);
  }

  setOrigin(origin: Origin): void {
    this.#network.setOrigin?.(origin);
  }

  close(): Promise<void> {
    return this.#network.close();
  }
}

/** Returns a receiver that passes everything on to `receiver`, for a wrapper to replace some methods of. */
export function passingOn(receiver: Receiver): Receiver {
  return {
    onFrame: (from, frame) => receiver.onFrame(from, frame),
    onConnected: (peer, log) => receiver.onConnected(peer, log),
    onDisconnected: (peer, reason) => receiver.onDisconnected(peer, reason),
    onConnectFailed: (peer, reason) => receiver.onConnectFailed?.(peer, reason),
    onPeerGone: (peer) => receiver.onPeerGone?.(peer),
    onRemoved: (by) => receiver.onRemoved(by),
    onPeerSeen: (node) => receiver.onPeerSeen(node),
    onForeignSeen: (node) => receiver.onForeignSeen?.(node),
  };
}
