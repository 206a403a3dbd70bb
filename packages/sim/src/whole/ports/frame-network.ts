import { assert, type NodeId } from "@quorate/core";
import { type Introduction, type Network, PeerBook } from "@quorate/runtime";
import { decodeFrame, type Frame } from "@quorate/wire";
import { NarrowWays } from "./narrow-way.ts";
import type { Link, NetworkHost } from "./network-host.ts";
import { SlowNames } from "./slow-names.ts";
import { type Life, type Microseconds, type Timeline, usPerMs } from "./timeline.ts";
import { type Connection, type Port, Way } from "./way.ts";

/**
 * Carries frames between processes, as badly as `Network` allows: frames are lost, duplicated, delayed and
 * reordered, and links go silent or get clogged. Each direction of a link has its own connection, which ends
 * with either of its processes, so no frame reaches a process that it was not sent to. Addresses are ignored:
 * nodes are found by their ids.
 */
export class FrameNetwork {
  readonly #timeline: Timeline;
  readonly #host: NetworkHost;
  readonly #ports = new Map<NodeId, Port>();
  readonly #ways = new Map<number, Way>();

  constructor(timeline: Timeline, host: NetworkHost) {
    this.#timeline = timeline;
    this.#host = host;
    for (const from of host.ids) {
      for (const to of host.ids) {
        if (from !== to) this.#ways.set(keyOf(from, to), new Way(from, to));
      }
    }
  }

  /** The network as seen by one process. */
  network(life: Life): Network {
    let port: Port | undefined;
    const book = new PeerBook(life.node);
    const isOpen = (): boolean => port !== undefined && this.#ports.get(life.node) === port;
    return {
      open: async (receiver, incarnation = new Uint8Array(0)) => {
        // This may still be called by a process that was ended while it was starting.
        if (!life.isAlive) return;
        book.setIncarnation(incarnation);
        const { deadConnectionUs, lookupUs } = this.#host;
        const names = new SlowNames(this.#timeline, life, lookupUs);
        const narrowWays = new NarrowWays(this.#timeline, life, deadConnectionUs / usPerMs);
        port = { life, receiver, incarnation, book, names, narrowWays };
        this.#ports.set(life.node, port);
        for (const id of this.#host.ids) {
          this.#connectLater(life.node, id);
          this.#connectLater(id, life.node);
        }
      },
      send: (to, chunks) => isOpen() && life.isAlive && this.#send(life.node, to, chunks),
      answers: (to, timeoutMs) => this.#answers(life, to, timeoutMs),
      isNarrow: (peer) => port?.narrowWays.isNarrow(peer) ?? false,
      setPeers: (peers) => {
        book.setPeers(peers);
        if (port !== undefined && isOpen()) this.#review(port);
      },
      setRemoved: (ids) => {
        book.setRemoved(ids);
        if (port !== undefined && isOpen()) this.#review(port);
      },
      setOrigin: (origin) => {
        book.setOrigin(origin);
        if (port !== undefined && isOpen()) this.#introduce(port);
      },
      close: async () => {
        if (isOpen()) this.end(life.node, this.#host.connectUs);
      },
    };
  }

  /** The process of `node` ended; its peers notice after `delay`. Frames in flight still arrive. */
  end(node: NodeId, delay: Microseconds): void {
    const port = this.#ports.get(node);
    if (port === undefined) return;
    this.#ports.delete(node);
    for (const way of this.#ways.values()) {
      if (way.connection?.from === port) {
        this.#forgetGuest(way, way.connection.to, delay);
        way.connection = undefined;
      }
      if (way.connection?.to !== port) continue;
      const { connection } = way;
      this.#timeline.add(delay, "link", () => {
        if (way.connection !== connection) return;
        this.#disconnect(way, "the peer is gone");
        if (!this.#ports.has(node)) this.#reportGone(way);
      });
    }
  }

  /** Loses all frames on these links, until each has been mended as often as it was cut. */
  cut(links: readonly Link[]): void {
    for (const { from, to } of links) {
      this.#way(from, to).cuts += 1;
      const notice = (way: Way): void => {
        if (!this.#isWhole(way)) this.#disconnect(way, "the peer fell silent");
      };
      // A connection needs both directions.
      this.#timeline.add(this.#host.deadConnectionUs, "link", () => {
        notice(this.#way(from, to));
        notice(this.#way(to, from));
      });
    }
  }

  mend(links: readonly Link[]): void {
    for (const { from, to } of links) {
      const way = this.#way(from, to);
      assert(way.cuts > 0, "what is mended was cut");
      way.cuts -= 1;
      this.#connectLater(from, to);
      this.#connectLater(to, from);
    }
  }

  /** Mends and unclogs all links, however often they were cut and clogged. */
  heal(): void {
    for (const way of this.#ways.values()) {
      way.cuts = 0;
      way.clogs = 0;
      this.#connectLater(way.from, way.to);
      for (const arrive of way.clogged.splice(0)) arrive();
    }
  }

  /** Holds back everything on a link, until it has been unclogged as often as it was clogged. */
  clog({ from, to }: Link): void {
    this.#way(from, to).clogs += 1;
  }

  unclog({ from, to }: Link): void {
    const way = this.#way(from, to);
    assert(way.clogs > 0, "what is unclogged was clogged");
    way.clogs -= 1;
    if (way.clogs > 0) return;
    for (const arrive of way.clogged.splice(0)) arrive();
  }

  /**
   * Breaks a connection, which is soon established again. Until then, something refuses it, as if the other
   * process had ended.
   */
  reset({ from, to }: Link): void {
    const way = this.#way(from, to);
    this.#disconnect(way, "connection reset");
    this.#reportGone(way);
    this.#connectLater(from, to);
  }

  /** The links that are cut. */
  get cuts(): Link[] {
    const cuts: Link[] = [];
    for (const way of this.#ways.values()) {
      if (way.cuts > 0) cuts.push({ from: way.from, to: way.to });
    }
    return cuts;
  }

  /** Whether frames from one node reach the other. */
  isConnected(from: NodeId, to: NodeId): boolean {
    const way = this.#way(from, to);
    return way.connection !== undefined && way.cuts === 0 && way.clogs === 0;
  }

  /** A machine answers even if its process is paused, but not if it is down. */
  #answers(life: Life, to: NodeId, timeoutMs: number): Promise<boolean> {
    const way = this.#way(life.node, to);
    const isThere = this.#ports.has(to) && this.#isWhole(way) && way.clogs === 0;
    const delay = isThere ? this.#host.connectUs : timeoutMs * usPerMs;
    return new Promise((resolve) => {
      this.#timeline.add(delay, "link", () => {
        this.#timeline.reach(life, "link", () => resolve(isThere));
      });
    });
  }

  #send(from: NodeId, to: NodeId, chunks: readonly Uint8Array[]): boolean {
    const way = this.#ways.get(keyOf(from, to));
    const connection = way?.connection;
    if (way === undefined || connection === undefined) return false;
    const frame = decodeFrame(chunks);
    const number = ++way.sentCount;
    this.#host.sent(way, frame, number);
    if (connection.isStuck) {
      this.#host.happened("frame-stuck", way);
      return true;
    }
    const fate = this.#host.fate(way, number);
    if (fate?.kind === "lost") {
      this.#host.happened("frame-lost", way);
      return true;
    }
    const delay = this.#host.delay(way, number);
    const arrive = (copy: Frame) => () => this.#arrive(way, connection.to, copy, number);
    if (fate?.kind === "late") {
      this.#host.happened("frame-late", way);
      this.#timeline.add(delay + fate.late, "frame", arrive(frame));
      return true;
    }
    this.#timeline.add(delay, "frame", arrive(frame));
    if (fate?.kind !== "twice") return true;
    this.#host.happened("frame-duplicated", way);
    const copy = { type: frame.type, payload: frame.payload.slice() };
    this.#timeline.add(delay + fate.late, "frame", arrive(copy));
    return true;
  }

  #arrive(way: Way, port: Port, frame: Frame, number: number): void {
    if (way.cuts > 0) {
      this.#host.happened("frame-cut-off", way);
      return;
    }
    if (way.clogs > 0) {
      this.#host.happened("frame-clogged", way);
      way.clogged.push(() => this.#arrive(way, port, frame, number));
      return;
    }
    if (this.#ports.get(way.to) !== port) return;
    if (number < way.arrivedMax) this.#host.happened("frame-reordered", way);
    way.arrivedMax = Math.max(way.arrivedMax, number);
    this.#timeline.reach(port.life, "frame", () => {
      port.receiver.onFrame(way.from, frame);
      this.#host.arrived?.(way, number);
    });
  }

  #connectLater(from: NodeId, to: NodeId): void {
    const way = this.#ways.get(keyOf(from, to));
    if (way === undefined) return;
    this.#timeline.add(this.#host.connectUs, "link", () => {
      const gaveUp = (): void => this.#host.happened("lookup-given-up", way);
      this.#ports.get(from)?.names.dial(to, () => this.#connect(way), gaveUp);
    });
  }

  #connect(way: Way): void {
    const from = this.#ports.get(way.from);
    const to = this.#ports.get(way.to);
    if (from === undefined || to === undefined || !this.#isWhole(way)) return;
    if (way.connection?.to === to) return;
    // A connection that remains from an earlier process of the peer.
    this.#disconnect(way, "the peer has started again");
    if (!from.book.knows(way.to)) return;
    const introduction = introductionOf(from);
    const refusal = to.book.refusal(introduction);
    if (refusal?.code === "removed") {
      this.#timeline.reach(from.life, "link", () => from.receiver.onRemoved(way.to));
      return;
    }
    const isUnwanted = from.book.reach(introductionOf(to)) !== undefined;
    if (isUnwanted || refusal !== undefined) {
      const areApart = from.book.isForeign(introductionOf(to)) || to.book.isForeign(introduction);
      const refused = refusal === undefined ? this.#way(way.to, way.from) : way;
      this.#host.happened(areApart ? "groups-kept-apart" : "connection-refused", refused);
      this.#tellRefused(from, to);
      this.#tellRefused(to, from);
      return;
    }
    const { isNews, evicted } = to.book.admit(introduction);
    const connection: Connection = { from, to, isStuck: false };
    way.connection = connection;
    this.#host.happened("connected", way);
    if (this.#host.isNarrow(way)) {
      const isOpen = (): boolean => way.connection === connection;
      connection.isStuck = !from.narrowWays.begin(to.life, isOpen, (reason) => {
        this.#disconnect(way, reason);
        this.#connectLater(way.from, way.to);
      });
    }
    this.#timeline.reach(from.life, "link", () => from.receiver.onConnected(way.to));
    if (isNews) this.#timeline.reach(to.life, "link", () => to.receiver.onPeerSeen(introduction));
    if (to.book.guests.includes(way.from)) this.#connectLater(way.to, way.from);
    if (evicted !== undefined) this.#part(evicted, way.to, "another node took its place");
  }

  /** Tells `one` about `other`, with which it is not connected, if they do not belong to one group. */
  #tellRefused(one: Port, other: Port): void {
    const node = introductionOf(other);
    if (!one.book.reject(node)) return;
    this.#timeline.reach(one.life, "link", () => one.receiver.onForeignSeen?.(node));
  }

  /** Connects a process again to those that may not know yet where its group began. */
  #introduce(port: Port): void {
    const { node } = port.life;
    for (const id of this.#host.ids) {
      if (id === node || port.book.isRecorded(id)) continue;
      this.#timeline.add(0, "link", () => {
        const way = this.#way(node, id);
        if (way.connection?.from === port) this.#disconnect(way, "it introduces itself again");
      });
    }
    this.#review(port);
  }

  /** Opens and closes connections according to what a process now knows about its group. */
  #review(port: Port): void {
    const { book } = port;
    const { node } = port.life;
    const leaving: NodeId[] = [];
    for (const id of this.#host.ids) {
      if (id === node) continue;
      this.#connectLater(node, id);
      this.#connectLater(id, node);
      const { connection } = this.#way(id, node);
      if (!book.knows(id)) leaving.push(id);
      else if (connection?.to === port && book.refusal(introductionOf(connection.from))) {
        this.#timeline.add(0, "link", () => {
          const way = this.#way(id, node);
          if (way.connection === connection) this.#disconnect(way, "it is not who it was");
        });
      }
    }
    this.#timeline.add(this.#host.deadConnectionUs, "link", () => {
      if (this.#ports.get(node) !== port) return;
      for (const id of leaving) {
        if (book.knows(id) || !this.#part(id, node, "it is no longer a peer")) continue;
        this.#connectLater(id, node);
      }
    });
  }

  /** Ends the connections between `a` and `b`. Returns whether there were any. */
  #part(a: NodeId, b: NodeId, reason: string): boolean {
    const ways = [this.#way(a, b), this.#way(b, a)].filter((way) => way.connection !== undefined);
    for (const way of ways) this.#disconnect(way, reason);
    return ways.length > 0;
  }

  #disconnect(way: Way, reason: string): void {
    const { connection } = way;
    if (connection === undefined) return;
    way.connection = undefined;
    this.#host.happened("disconnected", way);
    const { life, receiver, book } = connection.from;
    book.lose(way.to);
    this.#timeline.reach(life, "link", () => receiver.onDisconnected(way.to, reason));
    this.#forgetGuest(way, connection.to, 0);
  }

  #reportGone(way: Way): void {
    const port = this.#ports.get(way.from);
    if (port === undefined) return;
    this.#host.happened("peer-gone", way);
    this.#timeline.reach(port.life, "link", () => port.receiver.onPeerGone?.(way.to));
  }

  /** The connection from a guest ended. The connection to it ends, too, once that is noticed. */
  #forgetGuest(way: Way, to: Port, delay: Microseconds): void {
    if (!to.book.guests.includes(way.from)) {
      to.book.forget(way.from);
      return;
    }
    this.#timeline.add(delay, "link", () => {
      if (way.connection !== undefined || !to.book.forget(way.from)) return;
      if (this.#ports.get(way.to) !== to) return;
      this.#disconnect(this.#way(way.to, way.from), "the peer closed its connection");
    });
  }

  #isWhole({ from, to }: Link): boolean {
    return this.#way(from, to).cuts === 0 && this.#way(to, from).cuts === 0;
  }

  #way(from: NodeId, to: NodeId): Way {
    const way = this.#ways.get(keyOf(from, to));
    assert(way !== undefined, `there is a way from node ${from} to node ${to}`);
    return way;
  }
}

function keyOf(from: NodeId, to: NodeId): number {
  return from * 1000 + to;
}

function introductionOf({ life, incarnation, book: { origin } }: Port): Introduction {
  return { id: life.node, address: "", incarnation, origin };
}
