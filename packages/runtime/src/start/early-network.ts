import { assert, type NodeId } from "@quorate/core";
import type { Frame } from "@quorate/wire";
import { setLatest } from "../base/latest.ts";
import { newsCountMax } from "../members/recorder.ts";
import type { Introduction, Network, Receiver } from "../api/ports.ts";
import { WrappedNetwork } from "../network/wrapped.ts";

/**
 * A network that is opened before the replica exists, to make requests that are necessary before it can
 * start. When the replica opens it in turn, the replica takes over, and is told which nodes are connected
 * and which were seen.
 */
export class EarlyNetwork extends WrappedNetwork {
  readonly #network: Network;
  #receiver: Receiver;
  readonly #connected = new Map<NodeId, Uint8Array | undefined>();
  /**
   * Nodes that said something new about themselves, oldest first: at most `newsCountMax`, since they may be
   * strangers.
   */
  readonly #seen = new Map<NodeId, Introduction>();
  #removedBy: NodeId | undefined;
  #isTaken = false;

  /** `receiver` is told everything until the replica takes over. */
  constructor(network: Network, receiver: Receiver) {
    super(network);
    this.#network = network;
    this.#receiver = receiver;
  }

  /** Opens the underlying network. */
  async begin(incarnation: Uint8Array): Promise<void> {
    await this.#network.open(
      {
        onFrame: (from: NodeId, frame: Frame) => this.#receiver.onFrame(from, frame),
        onConnected: (peer, log) => {
          this.#connected.set(peer, log);
          this.#receiver.onConnected(peer, log);
        },
        onDisconnected: (peer, reason) => {
          this.#connected.delete(peer);
          this.#receiver.onDisconnected(peer, reason);
        },
        onConnectFailed: (peer, reason) => this.#receiver.onConnectFailed?.(peer, reason),
        onPeerGone: (peer) => this.#receiver.onPeerGone?.(peer),
        onRemoved: (by) => {
          this.#removedBy = by;
          this.#receiver.onRemoved(by);
        },
        onPeerSeen: (node) => {
          if (!this.#isTaken) setLatest(this.#seen, node.id, node, newsCountMax);
          this.#receiver.onPeerSeen(node);
        },
        onForeignSeen: (node) => this.#receiver.onForeignSeen?.(node),
      },
      incarnation,
    );
  }

  async open(receiver: Receiver): Promise<void> {
    assert(!this.#isTaken, "a network is opened once");
    this.#isTaken = true;
    this.#receiver = receiver;
    for (const node of this.#seen.values()) receiver.onPeerSeen(node);
    this.#seen.clear();
    for (const [peer, log] of this.#connected) receiver.onConnected(peer, log);
    if (this.#removedBy !== undefined) receiver.onRemoved(this.#removedBy);
  }

  send(to: NodeId, chunks: readonly Uint8Array[], onSent?: () => void): boolean {
    return this.#network.send(to, chunks, onSent);
  }
}
