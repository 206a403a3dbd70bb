import { assert, ignoreError, type NodeId, RaftError } from "@quorate/core";
import {
  type Clock,
  type IdlePoint,
  type Introduction,
  type Liveness,
  type Network,
  type Peer,
  PeerBook,
  type Receiver,
} from "@quorate/runtime";
import { type Frame, incarnationBytes, type Origin } from "@quorate/wire";
import { type GroupId, hostIdMax, hostOf } from "../api/ids.ts";
import type { Route } from "./bundle.ts";
import { type Card, wantedCountMax } from "./card.ts";
import { End } from "./end.ts";
import type { Session } from "./session.ts";

/** What the network of a copy works with. */
export interface CopyDeps {
  readonly clock: Clock;
  /**
   * How long queued frames may take to leave once their connection is to end, in milliseconds, as with
   * `SO_LINGER`.
   */
  readonly lingerMs: number;
  /** Returns a number that this run of the host has not used. */
  newNumber(): number;
  /** All current sessions. */
  sessions(): Iterable<Session>;
  /** Why there is no session with `host`; undefined if there is one, or nothing is known. */
  problemOf(host: NodeId): string | undefined;
  /** Probes whether the machine of `host` still answers, even if its process is busy. See `Network.answers`. */
  answers(host: NodeId, timeoutMs: number): Promise<boolean>;
  /** Whether only small packets seem to reach `host`. See `Network.isNarrow`. */
  isNarrow(host: NodeId): boolean;
  /** Whether `host` has acknowledged traffic within the last election timeout. */
  isAlive(host: NodeId): boolean;
  /** Routes the frames and cards of its group to `network`. Throws if the group has another network. */
  attach(network: CopyNetwork): void;
  detach(network: CopyNetwork): void;
}

/**
 * The `Network` of one *copy*, which is the replica of one group on this host. It multiplexes virtual
 * connections over the *sessions* that this host has with the others, so that a group needs no sockets.
 *
 * Copies do not dial, and retry nothing. In place of a handshake, a copy sends a *card* to each host where it
 * has a peer, or whose copy names it as a peer. The card identifies the copy, and accepts or refuses the
 * other copy's card, by the rules that `PeerBook` has for any replica. Two copies are connected while each
 * accepts the other. `review` reconciles a connection with the cards and the members whenever either changes.
 *
 * Each frame names the numbers of both ends of its connection, and an end that is given up never returns. So
 * a copy gets no frame that was meant for an earlier copy or an earlier run.
 *
 * As a `Liveness`, this class lets an idle group do without heartbeats. It carries the group's *idle point*
 * (leader, term and last index) in the cards, and reports a peer as *away* if that is not connected, or its
 * host does not answer.
 */
export class CopyNetwork implements Network, Liveness {
  readonly group: GroupId;
  readonly #id: NodeId;
  readonly #deps: CopyDeps;
  readonly #onOpen: (() => void) | undefined;
  readonly #run: number;
  readonly #book: PeerBook;
  /** This copy's end of each connection, by the id of the other host. */
  readonly #ends = new Map<NodeId, End>();
  #incarnation: Uint8Array | undefined;
  /** Set while this network is open. */
  #receiver: Receiver | undefined;
  #point: IdlePoint | undefined;
  #onChange = (): void => {};
  #isReviewDue = false;
  #closing: Promise<void> | undefined;

  constructor(group: GroupId, id: NodeId, deps: CopyDeps, onOpen?: () => void) {
    this.group = group;
    this.#id = id;
    this.#deps = deps;
    this.#onOpen = onOpen;
    this.#run = deps.newNumber();
    // Guests are peers that are not known as members yet. A host has one copy of a group at a time, so the
    // number of hosts limits them.
    this.#book = new PeerBook(id, hostIdMax);
    this.#book.setPeers([]);
  }

  async open(
    receiver: Receiver,
    incarnation: Uint8Array = new Uint8Array(incarnationBytes),
  ): Promise<void> {
    assert(this.#incarnation === undefined, "a network is opened once");
    if (this.#closing !== undefined) throw new RaftError("closed", "the network is closed");
    this.#deps.attach(this);
    this.#incarnation = incarnation;
    this.#book.setIncarnation(incarnation);
    this.#receiver = receiver;
    this.#reviewSoon();
    this.#onOpen?.();
  }

  send(to: NodeId, chunks: readonly Uint8Array[]): boolean {
    const end = this.#ends.get(hostOf(to));
    return this.#receiver !== undefined && end?.peer === to && end.send(chunks);
  }

  answers(peer: NodeId, timeoutMs: number): Promise<boolean> {
    return this.#deps.answers(hostOf(peer), timeoutMs);
  }

  queuedBytes(peer: NodeId): number {
    const end = this.#ends.get(hostOf(peer));
    return end?.peer === peer ? end.queuedBytes : 0;
  }

  dropAppends(peer: NodeId): void {
    const end = this.#ends.get(hostOf(peer));
    if (end?.peer === peer) end.dropAppends();
  }

  isNarrow(peer: NodeId): boolean {
    return this.#deps.isNarrow(hostOf(peer));
  }

  setPeers(peers: readonly Peer[]): void {
    this.#book.setPeers(peers);
    this.#reviewSoon();
  }

  setRemoved(ids: readonly NodeId[]): void {
    this.#book.setRemoved(ids);
    this.#reviewSoon();
  }

  setOrigin(origin: Origin): void {
    this.#book.setOrigin(origin);
    this.#reviewSoon();
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  announce(point: IdlePoint | undefined): void {
    this.#point = point;
    for (const end of this.#ends.values()) {
      if (end.shown !== undefined) end.show({ ...end.shown, point: this.#pointFor(end) });
    }
  }

  isAway(peer: NodeId): boolean {
    const host = hostOf(peer);
    return this.#ends.get(host)?.peer !== peer || !this.#deps.isAlive(host);
  }

  pointOf(peer: NodeId): IdlePoint | undefined {
    const end = this.#ends.get(hostOf(peer));
    // `admitted` may be out of date for a peer that is leaving, so the point comes from the session's card.
    return this.isAway(peer) ? undefined : end?.session.cardOf(this.group)?.point;
  }

  watch(listener: () => void): void {
    this.#onChange = listener;
  }

  /** Called when `host` has become alive, or has ceased to be. */
  onLiveness(host: NodeId): void {
    if (this.#ends.has(host)) this.#onChange();
  }

  /** Delivers a frame, unless it belongs to another connection than the current one. */
  onFrame(session: Session, { from, to }: Route, frame: Frame): void {
    const end = this.#ends.get(session.peer);
    if (end?.number !== to || end.admitted?.end !== from) return;
    try {
      this.#receiver?.onFrame(end.admitted.node, frame);
    } catch (error) {
      ignoreError(error);
      void this.close();
    }
  }

  /** Drops the connection that used `session`, which has ended. */
  onEnded(session: Session, reason: string): void {
    const end = this.#ends.get(session.peer);
    if (end?.session === session) this.#drop(end, reason);
  }

  /** Tells the receiver that `host` cannot be reached. If `isGone`, its process is known to have ended. */
  onUnreachable(host: NodeId, reason: string | undefined, isGone: boolean): void {
    for (const peer of this.#peersOn(host)) {
      if (reason !== undefined) this.#tell((to) => to.onConnectFailed?.(peer, reason));
      if (isGone) this.#tell((to) => to.onPeerGone?.(peer));
    }
  }

  /** Reconciles the connection over `session` with the other copy's card, and with the members. */
  review(session: Session): void {
    if (this.#receiver === undefined) return;
    this.#onChange();
    const shown = session.cardOf(this.group);
    this.#reviewAdmitted(session, shown);
    const wanted = this.#peersOn(session.peer);
    const isMeant =
      shown?.wanted.includes(this.#id) === true && hostOf(shown.node) === session.peer;
    const card =
      shown !== undefined && (isMeant || wanted.includes(shown.node)) ? shown : undefined;
    let end = this.#ends.get(session.peer);
    if (card === undefined && wanted.length === 0 && end?.leaving === undefined) {
      if (end !== undefined) this.#drop(end, "it is no longer a peer");
      return;
    }
    if (this.#receiver === undefined) return;
    end ??= new End(session, this.group, this.#deps.newNumber());
    this.#ends.set(session.peer, end);
    if (end.leaving !== undefined) return;
    const refusal = card && this.#book.refusal(introductionOf(card));
    this.#show(end, wanted, card, refusal);
    if (card !== undefined) this.#decide(end, card, refusal);
    else this.#report(end, wanted, `its copy on host ${session.peer} is not open`);
  }

  #reviewSoon(): void {
    if (this.#isReviewDue || this.#receiver === undefined) return;
    this.#isReviewDue = true;
    this.#deps.clock.defer(() => {
      this.#isReviewDue = false;
      for (const session of this.#deps.sessions()) this.review(session);
      for (const host of new Set(this.#book.peers.map(hostOf))) {
        this.onUnreachable(host, this.#deps.problemOf(host), false);
      }
    });
  }

  /**
   * Ends the connection with the accepted copy if that has withdrawn its end or must be refused. If it is
   * only no longer a member, the connection lingers first.
   */
  #reviewAdmitted(session: Session, card: Card | undefined): void {
    const end = this.#ends.get(session.peer);
    const admitted = end?.admitted;
    if (end === undefined || admitted === undefined) return;
    const { node } = admitted;
    if (card?.end !== admitted.end) {
      const hasEnded = card?.run !== admitted.run;
      this.#release(end, hasEnded ? "its copy was closed" : "it has ended the connection");
      if (hasEnded) this.#tell((to) => to.onPeerGone?.(node));
    } else if (!this.#book.knows(node)) {
      end.leaving ??= this.#deps.clock.setTimer(this.#deps.lingerMs, () => {
        this.#drop(end, "it is no longer a peer");
        this.#reviewSoon();
      });
    } else {
      end.leaving?.cancel();
      end.leaving = undefined;
      const refusal = this.#book.refusal(introductionOf(card));
      if (refusal !== undefined) this.#drop(end, refusal.message);
    }
  }

  /** Accepts the other copy, unless there is a `refusal`, and connects if that copy has accepted this one. */
  #decide(end: End, card: Card, refusal: RaftError | undefined): void {
    const { node } = card;
    const introduction = introductionOf(card);
    const theirs = card.seen === end.number ? card.refusal : undefined;
    if (refusal === undefined) {
      const isNew = end.admitted === undefined || (card.origin && !end.admitted.origin);
      end.admitted = card;
      if (isNew && this.#book.admit(introduction).isNews) {
        this.#tell((to) => to.onPeerSeen(introduction));
      }
    }
    const problem = refusal?.message ?? (theirs && `${theirs.code}: ${theirs.message}`);
    if (problem === undefined) {
      if (card.seen !== end.number || end.peer !== undefined) return;
      end.problem = undefined;
      end.connect(card.end);
      this.#tell((to) => to.onConnected(node, card.incarnation));
      return;
    }
    if (theirs?.code === "removed") this.#tell((to) => to.onRemoved(node));
    if (!this.#report(end, this.#book.knows(node) ? [node] : [], problem)) return;
    if (this.#book.reject(introduction)) this.#tell((to) => to.onForeignSeen?.(introduction));
  }

  #show(end: End, wanted: NodeId[], other: Card | undefined, error: RaftError | undefined): void {
    assert(this.#incarnation !== undefined, "an open network has its incarnation");
    end.show({
      node: this.#id,
      run: this.#run,
      end: end.number,
      incarnation: this.#incarnation,
      origin: this.#book.origin,
      wanted,
      seen: other?.end ?? 0,
      refusal: error && { code: error.code, message: error.reason },
      point: this.#pointFor(end),
    });
  }

  /** The idle point is exchanged only between a leader and its followers. */
  #pointFor({ session }: End): IdlePoint | undefined {
    const leader = this.#point?.leader ?? this.#id;
    return leader === this.#id || hostOf(leader) === session.peer ? this.#point : undefined;
  }

  /** Tells the receiver why `peers` are not connected. Returns false if it was already told so. */
  #report(end: End, peers: readonly NodeId[], problem: string): boolean {
    if (end.problem === problem) return false;
    end.problem = problem;
    for (const peer of peers) this.#tell((to) => to.onConnectFailed?.(peer, problem));
    return true;
  }

  /** Disconnects `end`, so that the copy on the other host is no longer accepted. */
  #release(end: End, reason: string): void {
    const { peer, admitted } = end;
    end.disconnect();
    end.leaving?.cancel();
    end.leaving = undefined;
    end.admitted = undefined;
    if (admitted !== undefined) this.#book.forget(admitted.node);
    if (peer !== undefined) this.#tell((to) => to.onDisconnected(peer, reason));
  }

  /**
   * Gives up `end`, and withdraws its card. The next end has a new number, so the other copy notices the
   * disconnection even if a later card overwrites the withdrawal.
   */
  #drop(end: End, reason: string): void {
    this.#ends.delete(end.session.peer);
    end.session.show(this.group, undefined);
    this.#release(end, reason);
  }

  #peersOn(host: NodeId): NodeId[] {
    return this.#book.peers.filter((id) => hostOf(id) === host).slice(-wantedCountMax);
  }

  /** Calls the receiver. If that throws, only this network closes, and the other groups go on. */
  #tell(event: (receiver: Receiver) => void): void {
    try {
      if (this.#receiver !== undefined) event(this.#receiver);
    } catch (error) {
      ignoreError(error);
      void this.close();
    }
  }

  async #close(): Promise<void> {
    if (this.#receiver === undefined) return;
    this.#receiver = undefined;
    const ends = [...this.#ends.values()];
    for (const { leaving } of ends) leaving?.cancel();
    const timer = this.#deps.clock.setTimer(this.#deps.lingerMs, () => {
      for (const end of ends) end.disconnect();
    });
    await Promise.all(ends.map((end) => end.drained()));
    timer.cancel();
    for (const end of this.#ends.values()) this.#drop(end, "closed");
    this.#deps.detach(this);
  }
}

function introductionOf({ node: id, incarnation, origin }: Card): Introduction {
  return { id, address: "", incarnation, origin };
}
