import { type NodeId, RaftError, sameBytes } from "@quorate/core";
import type { Origin } from "@quorate/wire";
import { isForeign } from "./incarnation.ts";
import { isSameOrigin, readableOrigin, tellApart } from "./origin.ts";
import type { Introduction, Peer } from "../api/ports.ts";
import { LazySet } from "../time/lazy-collections.ts";

/** The result of letting a node in. */
export interface Admission {
  /** Whether the node said anything about itself that differs from the table of peers. */
  readonly isNews: boolean;
  /** The guest that was evicted in favour of the node. */
  readonly evicted: NodeId | undefined;
}

/** How many guests a node accepts by default. The value is empirical. */
export const guestCountDefault = 16;

/**
 * Decides which nodes may connect to one node, and at which addresses it reaches them. These are the rules of
 * `Network`, for its implementations to follow.
 *
 * A *peer* is a node in the table that the replica sets. A *guest* is an unknown node that is let in all the
 * same, since a node that lags may not know its new leader as a member yet. In its handshake, a node names its
 * *incarnation*, the random id of its log, and its group's *origin*, a random id like etcd's cluster id. So a
 * node that has lost its disk is refused under its old id, and so is a *foreign* one, of another group with the
 * same name.
 *
 * The book's size is bounded by the table of peers and by the number of guests; a new guest replaces the oldest.
 */
export class PeerBook {
  readonly #self: NodeId;
  readonly #guestCountMax: number;
  /** Undefined until it is set: until then, every node is a peer. */
  #peers: ReadonlyMap<NodeId, Peer> | undefined;
  #removed: ReadonlySet<NodeId> = new Set();
  /** What each peer that ever connected, and each guest, said about itself. */
  readonly #introductions = new Map<NodeId, Introduction>();
  /** The nodes that are connected to this one. */
  readonly #present = new Set<NodeId>();
  /** The guests, oldest first. */
  readonly #guests = new LazySet<NodeId>();
  /** Nodes whose group began elsewhere, by what they last said. */
  readonly #foreign = new LazySet<NodeId>();
  /** The nodes that answer where this one connects to. */
  readonly #reached = new Map<NodeId, Introduction>();
  /** The log of this node, and where its group began, as far as known. */
  #own: { readonly incarnation?: Uint8Array; readonly origin?: Origin } = {};

  constructor(self: NodeId, guestCountMax: number = guestCountDefault) {
    this.#self = self;
    this.#guestCountMax = guestCountMax;
  }

  /** The ids of all peers, as far as they are known. */
  get peers(): NodeId[] {
    return [...(this.#peers?.keys() ?? [])].filter((id) => !this.#removed.has(id));
  }

  /** The ids of all guests, oldest first. */
  get guests(): NodeId[] {
    return [...this.#guests];
  }

  /** See `Network.setPeers`. Guests that are now peers stop being guests. */
  setPeers(peers: readonly Peer[]): void {
    this.#peers = new Map(
      peers.filter(({ id }) => id !== this.#self).map((peer) => [peer.id, peer]),
    );
    for (const id of this.#foreign) if (!this.#peers.has(id)) this.#foreign.delete(id);
    for (const [id, said] of this.#introductions) {
      const peer = this.#peers.get(id);
      if (peer === undefined) {
        if (!this.#guests.has(id)) this.#introductions.delete(id);
        continue;
      }
      this.#guests.delete(id);
      if (peer.incarnation !== undefined && !sameBytes(peer.incarnation, said.incarnation)) {
        this.#introductions.delete(id);
      }
    }
  }

  /** See `Network.setRemoved`. */
  setRemoved(ids: readonly NodeId[]): void {
    this.#removed = new Set(ids.filter((id) => id !== this.#self));
    for (const id of this.#removed) {
      this.#introductions.delete(id);
      this.#guests.delete(id);
    }
  }

  /** Sets the incarnation that identifies this node's log. */
  setIncarnation(incarnation: Uint8Array): void {
    this.#own = { ...this.#own, incarnation };
  }

  /** See `Network.setOrigin`. */
  setOrigin(origin: Origin): void {
    this.#own = { ...this.#own, origin };
  }

  /** The origin of this node's group. Undefined if the node's log does not record one yet. */
  get origin(): Origin | undefined {
    return this.#own.origin;
  }

  /**
   * Whether the group has recorded the incarnation of `id`. The origin that such a node reports
   * then makes no difference.
   */
  isRecorded(id: NodeId): boolean {
    return this.#peers?.get(id)?.incarnation !== undefined;
  }

  /**
   * Notes that `node` has answered at the address to which this node connects. So of two nodes that
   * claim one id, the one at the expected address is let in, whichever came first. Returns an error
   * if this node must not talk to `node`.
   */
  reach(node: Introduction): RaftError | undefined {
    this.#reached.set(node.id, node);
    const refusal = this.refusal(node);
    if (refusal?.code !== "wrong_identity") return undefined;
    this.#reached.delete(node.id);
    return refusal;
  }

  /** Notes that the connection to `id` has ended. */
  lose(id: NodeId): void {
    this.#reached.delete(id);
  }

  /** Whether this node connects with `id`: it is a peer, or a guest (an unknown node that was let in). */
  knows(id: NodeId): boolean {
    if (id === this.#self || this.#removed.has(id)) return false;
    return this.#isPeer(id) || this.#guests.has(id);
  }

  /**
   * Returns the addresses at which to reach `id`, best guess first: what the node said itself, and
   * then what the group knows. A change of the group's address does not make it the better guess,
   * since the node may have moved again before the group recorded that change.
   */
  addressesOf(id: NodeId): string[] {
    const said = this.#introductions.get(id)?.address ?? "";
    const known = this.#peers?.get(id)?.address ?? "";
    return [said, known].filter((address) => address !== "");
  }

  /**
   * Returns why a node that introduces itself as `node` is refused: `removed`, `stranger` or
   * `wrong_identity`. Returns undefined if it may connect.
   */
  refusal(node: Introduction): RaftError | undefined {
    const { id, incarnation, origin } = node;
    if (this.#removed.has(id)) {
      // A node of another group was listed in this one by mistake. It is not told that it was removed, since
      // it must keep its data and go on in its own group.
      if (this.#beganElsewhere(origin) === true) return this.#apart(node);
      return new RaftError("removed", `node ${id} was removed from the group`);
    }
    if (id === this.#self || (!this.#isPeer(id) && this.#guestCountMax === 0)) {
      return new RaftError("stranger", `node ${this.#self} knows no other node ${id}`);
    }
    const known = this.#peers?.get(id)?.incarnation;
    if (known !== undefined && sameBytes(known, incarnation)) return undefined;
    if (this.isForeign(node)) return this.#apart(node);
    if (known !== undefined) {
      // A node with a new log has forgotten its votes and acknowledgements, and could elect a second leader.
      return new RaftError(
        "wrong_identity",
        `node ${id} has a different log from the one it had before: a node that lost its disk must ` +
          `not come back under the same id; give it a new one: quorate member replace ${id} NEW HOST:PORT`,
      );
    }
    // The group has recorded no log for this id, so the id is refused only while another node claims it.
    const present = this.#present.has(id) ? this.#introductions.get(id) : undefined;
    const claimant = this.#reached.get(id) ?? present;
    if (claimant === undefined || sameBytes(claimant.incarnation, incarnation)) return undefined;
    return new RaftError(
      "wrong_identity",
      `two nodes with different logs claim the id ${id}, and node ${this.#self} was the first to be ` +
        "connected with the other one: give each node an id of its own",
    );
  }

  /**
   * Whether `node` belongs to a group of another origin than this node's. A node with the
   * incarnation that the group has recorded for it is never foreign.
   */
  isForeign({ id, incarnation, origin }: Introduction): boolean {
    const known = this.#peers?.get(id)?.incarnation;
    if (known !== undefined && sameBytes(known, incarnation)) return false;
    const beganElsewhere = this.#beganElsewhere(origin);
    if (beganElsewhere !== undefined) return beganElsewhere;
    // One of the logs has no origin yet, but its incarnation may still show who founded its group.
    const { incarnation: own } = this.#own;
    const others = [...(this.#peers?.values() ?? [])].flatMap((peer) => peer.incarnation ?? []);
    return isForeign(incarnation, own === undefined ? others : [own, ...others]);
  }

  /** Whether a group with this origin is another one than that of this node, if both are known. */
  #beganElsewhere(origin: Origin | undefined): boolean | undefined {
    const { origin: own } = this.#own;
    if (origin === undefined || own === undefined) return undefined;
    return !isSameOrigin(origin, own);
  }

  #apart({ id, origin }: Introduction): RaftError {
    const { origin: own } = this.#own;
    const [theirs, ours] = tellApart(origin && readableOrigin(origin), own && readableOrigin(own));
    return new RaftError(
      "wrong_identity",
      `node ${id} belongs to a group ${theirs}, and node ${this.#self} to one ${ours}: they only have the ` +
        "same name. A node changes groups by starting with an empty data directory, and --join or `join: true`",
    );
  }

  /**
   * Notes that this node refused `node`, or was refused by it. Returns whether the reason is that
   * they belong to different groups, or that only `node` belongs to a group yet.
   */
  reject(node: Introduction): boolean {
    const isElder = node.origin !== undefined && this.#own.origin === undefined;
    if (this.#removed.has(node.id) || !(isElder || this.isForeign(node))) return false;
    if (this.#isPeer(node.id)) this.#foreign.add(node.id);
    return true;
  }

  /** Lets in a node that `refusal` has no objection to. */
  admit(node: Introduction): Admission {
    const { id, origin } = node;
    this.#introductions.set(id, node);
    this.#present.add(id);
    const wasForeign = this.#foreign.delete(id);
    if (this.#isPeer(id)) {
      const peer = this.#peers?.get(id);
      const hasMoved = node.address !== "" && node.address !== peer?.address;
      const knowsMore = origin !== undefined && this.#own.origin === undefined;
      const isNew = peer?.incarnation === undefined || knowsMore || wasForeign;
      return { isNews: hasMoved || isNew, evicted: undefined };
    }
    // A guest that returns counts as the newest again.
    this.#guests.delete(id);
    this.#guests.add(id);
    const [oldest] = this.#guests;
    const evicted = this.#guests.size > this.#guestCountMax ? oldest : undefined;
    if (evicted !== undefined) this.forget(evicted);
    return { isNews: true, evicted };
  }

  /**
   * Notes that the connection from `id` has ended. Returns whether `id` was a guest, which it then
   * no longer is.
   */
  forget(id: NodeId): boolean {
    this.#present.delete(id);
    if (!this.#guests.delete(id)) return false;
    this.#introductions.delete(id);
    return true;
  }

  #isPeer(id: NodeId): boolean {
    return this.#peers === undefined || this.#peers.has(id);
  }
}
