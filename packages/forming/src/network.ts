import { type ConfState, isMember, type NodeId } from "@quorate/core";
import { type Network, type Peer, type Receiver, WrappedNetwork } from "@quorate/runtime";
import type { Origin } from "@quorate/wire";

/**
 * The network of an instance's replica. A learner connects only to voters. A peer is dialled at the address
 * where it last answered, since all members may have moved while there was no leader to record that.
 *
 * A joining replica replays every past configuration, whose members are mostly gone. Until it reaches one
 * that includes itself, it therefore connects only to the members that have answered it.
 */
export class InstanceNetwork extends WrappedNetwork {
  /** The unique id of the group. It is empty until the replica has read it from the log. */
  origin = "";
  /** Called when a peer is found to have ended. */
  onEnded: () => void = () => {};
  /** Whether `cut` has been called. */
  isCut = false;
  readonly #network: Network;
  readonly #self: NodeId;
  #peers: readonly Peer[] = [];
  /** Returns the replica's configuration. Undefined until the replica runs. */
  #confState: (() => ConfState) | undefined;
  /**
   * Whether the replica has yet to reach a configuration that includes itself. Until then it connects only
   * to its leader, since handshakes take most of the time of a process whose code is not compiled yet.
   */
  #isJoining = true;
  readonly #seenAt = new Map<NodeId, string>();
  /** The peers whose addresses have turned out not to lead to them, since they were last connected. */
  readonly #ended = new Set<NodeId>();

  constructor(network: Network, self: NodeId) {
    super(network);
    this.#network = network;
    this.#self = self;
  }

  /** The addresses of all other members, according to the log. */
  get addresses(): string[] {
    return this.#peers.map(({ address }) => address).filter((address) => address !== "");
  }

  /** Returns the best known address of the member `id`, or undefined if none is known. */
  addressOf(id: NodeId): string | undefined {
    return (
      this.#seenAt.get(id) ?? (this.#peers.find((peer) => peer.id === id)?.address || undefined)
    );
  }

  /** Whether the address of the peer `id` refuses connections, or has passed to somebody else. */
  hasEnded(id: NodeId): boolean {
    return this.#ended.has(id) || this.addressOf(id) === undefined;
  }

  /** Records that the peer `id`, which is not connected, is no longer at its address. */
  noteEnded(id: NodeId): void {
    if (this.#ended.has(id)) return;
    this.#ended.add(id);
    this.onEnded();
  }

  open(receiver: Receiver, incarnation?: Uint8Array): Promise<void> {
    return this.#network.open(this.#reportingMoves(receiver), incarnation);
  }

  send(to: NodeId, chunks: readonly Uint8Array[], onSent?: () => void): boolean {
    return !this.isCut && this.#network.send(to, chunks, onSent);
  }

  /** Stops sending and receiving for good, so that the replica takes part in no further commit. */
  cut(): void {
    this.isCut = true;
    this.#updatePeers();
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
    for (const id of this.#ended) if (!peers.some((peer) => peer.id === id)) this.#ended.delete(id);
    this.#updatePeers();
  }

  override setOrigin(origin: Origin): void {
    this.origin = origin.id.toHex();
    super.setOrigin(origin);
  }

  /** Lets the replica's configuration decide from now on which peers are connected. */
  follow(confState: () => ConfState): void {
    this.#confState = confState;
    this.#updatePeers();
  }

  /** Records that the member `id` has answered at `address`, which then overrides the address in the log. */
  seenAt(id: NodeId, address: string): void {
    const isPeer = this.#peers.length === 0 || this.#peers.some((peer) => peer.id === id);
    if (id === this.#self || !isPeer || this.addressOf(id) === address) return;
    this.#seenAt.set(id, address);
    this.#updatePeers();
  }

  /**
   * Wraps `receiver` so that it learns of peers that have moved. The underlying network was given the new
   * address, and so sees no move to report. But the log must record it, or the old address stays taken.
   */
  #reportingMoves(receiver: Receiver): Receiver {
    return {
      onFrame: (from, frame) => {
        if (!this.isCut) receiver.onFrame(from, frame);
      },
      onConnected: (id, incarnation) => {
        this.#ended.delete(id);
        receiver.onConnected(id, incarnation);
        const [address, peer] = [this.#seenAt.get(id), this.#peers.find((one) => one.id === id)];
        if (address === undefined || peer === undefined || incarnation === undefined) return;
        if (address !== peer.address) receiver.onPeerSeen({ id, address, incarnation });
      },
      onDisconnected: (id, reason) => receiver.onDisconnected(id, reason),
      onConnectFailed: (id, reason) => receiver.onConnectFailed?.(id, reason),
      onPeerGone: (id) => {
        this.noteEnded(id);
        receiver.onPeerGone?.(id);
      },
      onRemoved: (by) => receiver.onRemoved(by),
      onPeerSeen: (node) => {
        if (this.#seenAt.has(node.id) && node.address !== "") this.seenAt(node.id, node.address);
        receiver.onPeerSeen(node);
      },
      onForeignSeen: (node) => receiver.onForeignSeen?.(node),
    };
  }

  #updatePeers(): void {
    if (this.isCut) return super.setPeers([]);
    const learners = this.#confState?.().learners ?? [];
    // A joining replica dials its leader, which would otherwise take a while to dial again.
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
