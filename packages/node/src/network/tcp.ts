import type { LookupFunction } from "node:net";
import { assert, checkFlag, type NodeId, RaftError } from "@quorate/core";
import {
  confirmMs,
  type Network,
  type Peer,
  PeerBook,
  type Receiver,
  type UsedCertificate,
} from "@quorate/runtime";
import {
  frameTypeOf,
  incarnationBytes,
  type Origin,
  type Refusal,
  type Welcome,
} from "@quorate/wire";
import { Acceptor } from "./acceptor.ts";
import {
  type Address,
  formatAddress,
  isPeerAddress,
  isWildcard,
  parseAddress,
  sameAddress,
} from "../addresses/address.ts";
import { refuseExposure } from "../addresses/exposure.ts";
import {
  handshakeFrameBytesMax,
  type Identity,
  RefusalReporter,
  type RefusedConnection,
} from "./handshake.ts";
import { type Listener, TcpListener } from "./listener.ts";
import { newLookup } from "../addresses/name-lookup.ts";
import { OutgoingLink } from "./outgoing-link.ts";
import { Pulse } from "./pulse.ts";
import { PeerTls } from "../tls/peers.ts";
import { machineAnswers } from "../addresses/reachability.ts";
import { type CompleteTcpOptions, type TcpNetworkOptions, validateTcpOptions } from "./options.ts";

/** What exists once this node is listening. */
interface Opened {
  readonly receiver: Receiver;
  readonly identity: Identity;
}

/** A port and credentials that outlast a network. Their owner starts and closes them. */
interface Shared {
  readonly listener: Listener;
  readonly tls: PeerTls | undefined;
  /** See `LinkSettings.isSpare`. */
  readonly isSpare?: ((peer: NodeId) => boolean) | undefined;
  /** The address to give to others, if that may change. */
  readonly address?: () => string;
}

/**
 * Connects the nodes of a group over TCP. Between two nodes there are two connections, each made by the side
 * whose frames it carries, so neither side waits for the other's frames, and no tie-break is needed. A peer
 * that is slow or unreachable costs at most `sendQueueBytesMax` and `snapshotQueueBytesMax`.
 *
 * A node is reached at the address that it gave itself or, if it is not there, at the one that the group
 * knows. When an unknown node is let in, this one connects to it as well, until that node's own connection
 * ends.
 */
export class TcpNetwork implements Network {
  readonly #options: CompleteTcpOptions;
  readonly #shared: Shared | undefined;
  readonly #tls: PeerTls | undefined;
  readonly #lookup: LookupFunction = newLookup();
  readonly #book: PeerBook;
  readonly #links = new Map<NodeId, OutgoingLink>();
  readonly #refusals: RefusalReporter;
  readonly #pulse = new Pulse(confirmMs);
  /** See `AcceptorOptions.calmCount`. */
  readonly #calmCount: number;
  #acceptor: Acceptor | undefined;
  #opened: Opened | undefined;
  #address: Address | undefined;
  #isHost = false;
  #closing: Promise<void> | undefined;

  /**
   * Throws `invalid_options` if an option is wrong, or if other machines could reach a port that has neither
   * `tls` nor `insecure`. The network does nothing else until `open`.
   */
  constructor(options: TcpNetworkOptions);
  /** A network that takes its connections from a listener that is open already. @internal */
  constructor(options: Omit<TcpNetworkOptions, "tls">, shared: Shared);
  constructor(options: TcpNetworkOptions, shared?: Shared) {
    this.#options = validateTcpOptions(options);
    const { tls, insecure = false } = options;
    checkFlag("insecure", insecure);
    // The owner of a shared port has already decided how to protect it.
    if (tls === undefined && !insecure && shared === undefined) {
      refuseExposure({
        host: this.#options.listen.host,
        callers: "peers",
        protection: "add certificates as tls",
        override: "insecure: true",
      });
    }
    this.#shared = shared;
    this.#tls = tls === undefined ? this.#shared?.tls : new PeerTls(tls, this.#options);
    // The voters among instances have many connections, and most are idle.
    const calmMs = this.#shared === undefined ? 0 : this.#options.limits.deadConnectionMs / 3;
    this.#calmCount = Math.max(1, Math.floor(calmMs / confirmMs));
    this.#refusals = new RefusalReporter(this.#options.onRefused, () => performance.now());
    this.#book = new PeerBook(this.#options.id, this.#options.limits.guestCountMax);
    this.#book.setPeers([...this.#options.peers].map(([id, address]) => newPeer(id, address)));
  }

  /**
   * The address on which this node listens, with the port that the system picked; undefined until
   * the node listens.
   */
  get address(): string | undefined {
    return this.#address === undefined ? undefined : formatAddress(this.#address);
  }

  /**
   * Bytes that wait to be sent to `peer`: at most `sendQueueBytesMax` and `snapshotQueueBytesMax` together.
   */
  queuedBytes(peer: NodeId): number {
    return this.#links.get(peer)?.queuedBytes ?? 0;
  }

  certificates(): readonly UsedCertificate[] {
    return this.#tls?.certificates ?? [];
  }

  /** Whether only small packets seem to reach `peer`. */
  isNarrow(peer: NodeId): boolean {
    return this.#links.get(peer)?.isNarrow ?? false;
  }

  /**
   * Listens, and starts to connect to the peers with known addresses. `incarnation` must stay the same for
   * the life of this node's disk: running peers refuse a node that returns with another one.
   *
   * Rejects with `invalid_options` if it cannot listen on the address, and with `closed` if the network was
   * closed meanwhile.
   */
  async open(
    receiver: Receiver,
    incarnation: Uint8Array = new Uint8Array(incarnationBytes),
  ): Promise<void> {
    assert(this.#acceptor === undefined && this.#closing === undefined, "a network is opened once");
    const { limits, listen } = this.#options;
    this.#book.setIncarnation(incarnation);
    const identity = this.#newIdentity(incarnation);
    const tls = this.#tls;
    const onRefused = (refusal: RefusedConnection): void => this.#refusals.refused(refusal);
    this.#acceptor = new Acceptor({
      own: identity,
      pulse: this.#pulse,
      calmCount: this.#calmCount,
      limits,
      listener:
        this.#shared?.listener ??
        new TcpListener({ limits, tls, onRefused, frameBytesMax: handshakeFrameBytesMax }),
      tls,
      receiver,
      book: this.#book,
      onRefused,
      onAccepted: (node, { isNews }) => {
        this.#refusals.succeeded("incoming", node.id);
        this.#connect(node.id);
        this.#links.get(node.id)?.hurry();
        if (isNews) receiver.onPeerSeen(node);
      },
      // If this node is disconnected, too, it is time to find out whether the peer is gone.
      onLeft: (node) => this.#links.get(node)?.hurry(),
      onGuestGone: (guest) => this.#links.get(guest)?.abandon("the peer closed its connection"),
    });
    if (this.#shared === undefined) tls?.start();
    const port = await this.#acceptor.listen(listen);
    if (this.#closing !== undefined) throw new RaftError("closed", "the network is closed");
    this.#address = { host: listen.host, port };
    this.#opened = { receiver, identity };
    this.#review();
  }

  /**
   * Stops the listening socket from keeping the process alive. Peers and connections still keep it
   * alive. Call this once the network is open.
   *
   * @internal
   */
  unref(): void {
    this.#acceptor?.unref();
  }

  /** @internal */
  setHost(): void {
    this.#isHost = true;
  }

  /** @internal */
  carriesPieces(): boolean {
    return true;
  }

  setPeers(peers: readonly Peer[]): void {
    this.#book.setPeers(peers);
    this.#review();
  }

  setRemoved(ids: readonly NodeId[]): void {
    this.#book.setRemoved(ids);
    this.#review();
  }

  setOrigin(origin: Origin): void {
    this.#book.setOrigin(origin);
    this.#review();
    // Nodes that the group does not know by their logs must hear where it began.
    for (const [id, link] of this.#links) if (!this.#book.isRecorded(id)) link.introduceAgain();
  }

  send(to: NodeId, chunks: readonly Uint8Array[], onSent?: () => void): boolean {
    const link = this.#links.get(to);
    if (link === undefined) return false;
    const type = frameTypeOf(chunks);
    // A replica, or a host, has already collected the messages of this iteration of the event loop.
    if (type === "raft" || type === "groups") return link.sendAtOnce(chunks);
    return link.send(chunks, type === "snapshot-chunk" ? "bulk" : "urgent", onSent);
  }

  async answers(peer: NodeId, timeoutMs: number): Promise<boolean> {
    const address = this.#links.get(peer)?.otherEnd;
    // Without a connection, the attempts to make one tell more.
    return address === undefined || machineAnswers(address, timeoutMs);
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  /** Incoming connections are closed last: when one ends, the peer knows that nothing more will come. */
  async #close(): Promise<void> {
    this.#acceptor?.silence();
    if (this.#shared === undefined) this.#tls?.close();
    const { lingerMs } = this.#options.limits;
    await Promise.all([...this.#links.values()].map((link) => link.finish(lingerMs)));
    this.#links.clear();
    await this.#acceptor?.close();
  }

  /** Connects to the nodes that the book knows, and disconnects from all others. */
  #review(): void {
    if (this.#opened === undefined || this.#closing !== undefined) return;
    for (const [id, link] of this.#links) {
      if (!this.#book.knows(id)) link.retire(this.#options.limits.lingerMs);
    }
    // These timers must fire after those of the links. A node whose connection is ended may return at once as
    // a guest, which would keep a link that has yet to end.
    this.#acceptor?.review();
    for (const id of [...this.#book.peers, ...this.#book.guests]) this.#connect(id);
  }

  /** Connects to `id` at the address where it is now believed to be. */
  #connect(id: NodeId): void {
    if (this.#opened === undefined || this.#closing !== undefined) return;
    const addresses = this.#addressesOf(id);
    const link =
      this.#links.get(id) ?? (addresses.length > 0 ? this.#newLink(id, this.#opened) : undefined);
    link?.setAddresses(addresses);
  }

  #newLink(id: NodeId, { identity, receiver }: Opened): OutgoingLink {
    const settings = {
      identity,
      limits: this.#options.limits,
      tls: this.#tls,
      lookup: this.#lookup,
      pulse: this.#pulse,
      calmCount: this.#calmCount,
      isSpare: this.#shared?.isSpare,
    };
    const link = new OutgoingLink(id, settings, {
      onReached: (welcome) => this.#onReached(id, welcome, receiver),
      onConnected: (incarnation) => {
        this.#refusals.succeeded("outgoing", id);
        receiver.onConnected(id, incarnation);
      },
      onDisconnected: (reason) => {
        this.#book.lose(id);
        if (this.#closing === undefined) receiver.onDisconnected(id, reason);
      },
      onConnectFailed: (reason, isDeserted) => {
        receiver.onConnectFailed?.(id, reason);
        // A process that has ended left both connections. If only one is gone, something else is in the way.
        if (isDeserted && this.#acceptor?.has(id) === false) receiver.onPeerGone?.(id);
      },
      onRefused: (refusal) => this.#onRefused(refusal, receiver),
      onOver: () => this.#links.delete(id),
    });
    this.#links.set(id, link);
    return link;
  }

  /** Why the node that answers at the address of `id` is not the one that this group knows. */
  #onReached(id: NodeId, answer: Welcome | Refusal, receiver: Receiver): RaftError | undefined {
    const { incarnation, origin } = answer;
    if (incarnation === undefined) return undefined;
    const node = { id, address: "", incarnation: incarnation.slice(), origin };
    const refusal = "code" in answer ? undefined : this.#book.reach(node);
    const isRefused = "code" in answer || refusal !== undefined;
    if (isRefused && this.#book.reject(node)) receiver.onForeignSeen?.(node);
    return refusal;
  }

  #onRefused(refusal: RefusedConnection, receiver: Receiver): void {
    this.#refusals.refused(refusal);
    if (refusal.error.code === "removed") receiver.onRemoved(refusal.peer);
  }

  /** Where `id` may be, best guess first; last comes what this node was configured with. */
  #addressesOf(id: NodeId): Address[] {
    const texts = this.#book.addressesOf(id).filter(isPeerAddress);
    const all = [...texts.map(parseAddress), this.#options.peers.get(id)];
    const addresses: Address[] = [];
    for (const address of all) {
      if (address === undefined || addresses.some((other) => sameAddress(other, address))) continue;
      addresses.push(address);
    }
    return addresses;
  }

  /** What this node says about itself; where it is, and where its group began, may follow later. */
  #newIdentity(incarnation: Uint8Array): Identity {
    const { id, clusterId } = this.#options;
    const addressOf = (): string | undefined => this.#advertised();
    const originOf = (): Origin | undefined => this.#book.origin;
    return {
      id,
      clusterId,
      incarnation,
      isHost: this.#isHost,
      get address() {
        return addressOf();
      },
      get origin() {
        return originOf();
      },
    };
  }

  /** The address that this node gives to others. */
  #advertised(): string | undefined {
    if (this.#shared?.address !== undefined) return this.#shared.address();
    const { advertise } = this.#options;
    if (advertise !== undefined) return formatAddress(advertise);
    return this.#address === undefined || isWildcard(this.#address.host) ? undefined : this.address;
  }
}

function newPeer(id: NodeId, address: Address | undefined): Peer {
  const text = address === undefined ? "" : formatAddress(address);
  return { id, address: text, incarnation: undefined };
}
