import { type ConfState, hexOf, isMember, type NodeId } from "@quorate/core";
import { type Network, type Peer, type Receiver, WrappedNetwork } from "@quorate/runtime";
import type { Origin } from "@quorate/wire";

/**
 * The network of an instance's replica. A learner connects only to voters, and a peer is sought where it
 * was last seen to answer, since all may have moved while there was no leader to record it.
 *
 * A joiner's log takes it through every membership of the past. Until it comes to one that has the joiner, it
 * connects only to those that it has seen: the others are long gone, and its leader is not among them.
 */
export class InstanceNetwork extends WrappedNetwork {
  /** Where the group began; empty until the log says so. */
  origin = "";
  readonly #network: Network;
  readonly #self: NodeId;
  #peers: readonly Peer[] = [];
  /** Undefined until the replica runs. */
  #confState: (() => ConfState) | undefined;
  /** Whether its log has yet to name it. */
  #isJoining = true;
  readonly #seenAt = new Map<NodeId, string>();

  constructor(network: Network, self: NodeId) {
    super(network);
    this.#network = network;
    this.#self = self;
  }

  /** The addresses of all other members, according to the log. */
  get addresses(): string[] {
    return this.#peers.map(({ address }) => address).filter((address) => address !== "");
  }

  /** Where member `id` is believed to be; undefined if nowhere. */
  addressOf(id: NodeId): string | undefined {
    return (
      this.#seenAt.get(id) ?? (this.#peers.find((peer) => peer.id === id)?.address || undefined)
    );
  }

  open(receiver: Receiver, incarnation?: Uint8Array): Promise<void> {
    return this.#network.open(this.#reportingMoves(receiver), incarnation);
  }

  send(to: NodeId, chunks: readonly Uint8Array[], onSent?: () => void): boolean {
    return this.#network.send(to, chunks, onSent);
  }

  override setPeers(peers: readonly Peer[]): void {
    const confState = this.#confState?.();
    this.#isJoining &&=
      confState === undefined ? peers.length === 0 : !isMember(confState, this.#self);
    if (this.#isJoining) return this.#updatePeers();
    for (const id of this.#seenAt.keys()) {
      const [before, now] = [this.#peers, peers].map((all) => all.find((peer) => peer.id === id));
      const isNews = now === undefined || (before !== undefined && now.address !== before.address);
      if (peers.length > 0 && isNews) this.#seenAt.delete(id);
    }
    this.#peers = peers;
    this.#updatePeers();
  }

  override setOrigin(origin: Origin): void {
    this.origin = hexOf(origin.id);
    super.setOrigin(origin);
  }

  /** From now on, the replica's configuration decides whom it connects to. */
  follow(confState: () => ConfState): void {
    this.#confState = confState;
    this.#updatePeers();
  }

  /** The member `id` has answered at `address`. */
  seenAt(id: NodeId, address: string): void {
    const isPeer = this.#peers.length === 0 || this.#peers.some((peer) => peer.id === id);
    if (id === this.#self || !isPeer || this.addressOf(id) === address) return;
    this.#seenAt.set(id, address);
    this.#updatePeers();
  }

  /**
   * The network below takes the address at which a peer was seen for the one in the log, and so for no news.
   * But the log must learn it, or the old address stays taken.
   */
  #reportingMoves(receiver: Receiver): Receiver {
    return {
      onFrame: (from, frame) => receiver.onFrame(from, frame),
      onConnected: (id, incarnation) => {
        receiver.onConnected(id, incarnation);
        const [address, peer] = [this.#seenAt.get(id), this.#peers.find((one) => one.id === id)];
        if (address === undefined || peer === undefined || incarnation === undefined) return;
        if (address !== peer.address) receiver.onPeerSeen({ id, address, incarnation });
      },
      onDisconnected: (id, reason) => receiver.onDisconnected(id, reason),
      onConnectFailed: (id, reason) => receiver.onConnectFailed?.(id, reason),
      onPeerGone: (id) => receiver.onPeerGone?.(id),
      onRemoved: (by) => receiver.onRemoved(by),
      onPeerSeen: (node) => {
        if (this.#seenAt.has(node.id) && node.address !== "") this.seenAt(node.id, node.address);
        receiver.onPeerSeen(node);
      },
      onForeignSeen: (node) => receiver.onForeignSeen?.(node),
    };
  }

  #updatePeers(): void {
    const learners = this.#confState?.().learners ?? [];
    // A joiner calls its leader, which would otherwise take a while to try again.
    const peers =
      this.#peers.length > 0
        ? this.#peers
        : Array.from(this.#seenAt.keys(), (id) => ({ id, address: "", incarnation: undefined }));
    super.setPeers(
      peers
        .filter(({ id }) => !(learners.includes(this.#self) && learners.includes(id)))
        .map((peer) => ({ ...peer, address: this.#seenAt.get(peer.id) ?? peer.address })),
    );
  }
}
