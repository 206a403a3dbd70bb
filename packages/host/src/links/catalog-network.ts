import type { NodeId } from "@quorate/core";
import { type Network, type Receiver, WrappedNetwork } from "@quorate/runtime";

/** The events of the host's network that the links between hosts need. Most are those of a `Receiver`. */
export interface Tap {
  onOpen(): void;
  /** Takes the payload of a `groups` frame, which multiplexes the frames of all other groups. */
  onBundle(from: NodeId, payload: Uint8Array): void;
  onConnected(host: NodeId): void;
  onDisconnected(host: NodeId, reason: string): void;
  onConnectFailed(host: NodeId, reason: string): void;
  onPeerGone(host: NodeId): void;
  onClose(): void;
}

/**
 * Lets the catalog share the host's one network with all other groups. The *catalog* is the Raft group whose
 * members are the hosts, and which records where the other groups run. Its replica opens this network, and
 * sets its peers. Frames of the type `groups` go to the `Tap`, and all others to that replica. Both are told
 * when a connection begins, ends or fails.
 */
export class CatalogNetwork extends WrappedNetwork {
  readonly #network: Network;
  readonly #tap: Tap;

  constructor(network: Network, tap: Tap) {
    super(network);
    this.#network = network;
    this.#tap = tap;
  }

  open(receiver: Receiver, incarnation?: Uint8Array): Promise<void> {
    const tap = this.#tap;
    this.#network.setHost?.();
    tap.onOpen();
    const both: Receiver = {
      onFrame: (from, frame) => {
        if (frame.type === "groups") tap.onBundle(from, frame.payload);
        else receiver.onFrame(from, frame);
      },
      onConnected: (peer, log) => {
        tap.onConnected(peer);
        receiver.onConnected(peer, log);
      },
      onDisconnected: (peer, reason) => {
        tap.onDisconnected(peer, reason);
        receiver.onDisconnected(peer, reason);
      },
      onConnectFailed: (peer, reason) => {
        tap.onConnectFailed(peer, reason);
        receiver.onConnectFailed?.(peer, reason);
      },
      onPeerGone: (peer) => {
        tap.onPeerGone(peer);
        receiver.onPeerGone?.(peer);
      },
      onRemoved: (by) => receiver.onRemoved(by),
      onPeerSeen: (node) => receiver.onPeerSeen(node),
      onForeignSeen: (node) => receiver.onForeignSeen?.(node),
    };
    return this.#network.open(both, incarnation);
  }

  send(to: NodeId, chunks: readonly Uint8Array[]): boolean {
    return this.#network.send(to, chunks);
  }

  override close(): Promise<void> {
    this.#tap.onClose();
    return super.close();
  }
}
