import { assert, type NodeId } from "@quorate/core";
import { frameBytesMaxDefault, type Network, OverwritingBuffers, PeerBook } from "@quorate/runtime";
import { bytesOf, decodeFrame, type Frame } from "@quorate/wire";
import { MtuBlackHoles } from "./mtu-black-holes.ts";
import type { Link, NetworkDeps } from "./network-deps.ts";
import {
  type Connection,
  dials,
  type Identity,
  introductionOf,
  type Port,
  Route,
  tellRefused,
} from "./route.ts";
import type { LinkSpeed } from "./send-queue.ts";
import { SlowNames } from "./slow-names.ts";
import { type Life, type Microseconds, type Timeline, usPerMs } from "./timeline.ts";

/**
 * Carries frames between processes, as badly as `Network` allows: frames are lost, duplicated, delayed and
 * reordered, and links go silent or get clogged. Each direction of a link has its own connection, which ends
 * with either of its processes, so no frame reaches a process that it was not sent to.
 *
 * Links and faults are between computers, each of which has at most one replica on the network. That
 * replica has the id of its computer and needs no address, unless it is given an `Identity`.
 */
export class FrameNetwork {
  /** The port with which the replicas on this network free their buffers. */
  readonly buffers: OverwritingBuffers = new OverwritingBuffers();
  readonly #timeline: Timeline;
  readonly #deps: NetworkDeps;
  readonly #ports = new Map<NodeId, Port>();
  readonly #latestIds = new Map<NodeId, NodeId>();
  readonly #routes = new Map<number, Route>();

  constructor(timeline: Timeline, deps: NetworkDeps) {
    this.#timeline = timeline;
    this.#deps = deps;
    for (const from of deps.ids) for (const to of deps.ids) if (from !== to) this.#route(from, to);
  }

  /** The network as seen by one replica of the process with `life`. */
  network(life: Life, identity: Identity = { id: life.node, address: "", clusterId: "" }): Network {
    let port: Port | undefined;
    const book = new PeerBook(identity.id);
    if (identity.address !== "") book.setPeers([]);
    const isOpen = (): boolean => port !== undefined && this.#ports.get(life.node) === port;
    const routeTo = (peer: NodeId): Route | undefined => {
      const route = port?.routes.get(peer);
      return route?.connection?.to.id === peer ? route : undefined;
    };
    return {
      open: async (receiver, incarnation = new Uint8Array(0)) => {
        // This may still be called by a process that was ended while it was starting.
        if (!life.isAlive) return;
        book.setIncarnation(incarnation);
        const { deadConnectionUs, lookupUs } = this.#deps;
        const names = new SlowNames(this.#timeline, life, lookupUs);
        const blackHoles = new MtuBlackHoles(this.#timeline, life, deadConnectionUs / usPerMs);
        const routes = new Map<NodeId, Route>();
        port = {
          life,
          receiver,
          incarnation,
          book,
          names,
          blackHoles,
          routes,
          isStalled: false,
          ...identity,
        };
        this.#ports.set(life.node, port);
        this.#latestIds.set(life.node, identity.id);
        this.#connectAll(life.node);
      },
      send: (to, chunks, onSent) =>
        isOpen() && life.isAlive && this.#send(routeTo(to), chunks, onSent),
      queuedBytes: (to) => routeTo(to)?.connection?.queue?.waitingBytes ?? 0,
      answers: (to, timeoutMs) => {
        // Without a connection, a replica knows no address at which to ask.
        const computer = identity.address === "" ? to : routeTo(to)?.to;
        return computer === undefined
          ? Promise.resolve(true)
          : this.#answers(life, computer, timeoutMs);
      },
      isNarrow: (peer) => port?.blackHoles.isNarrow(peer) ?? false,
      carriesPieces: () => true,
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
        if (isOpen()) this.end(life.node, this.#deps.connectUs);
      },
    };
  }

  /** The process of `node` ended; its peers notice after `delay`. Frames in flight still arrive. */
  end(node: NodeId, delay: Microseconds): void {
    const port = this.#ports.get(node);
    if (port === undefined) return;
    this.#ports.delete(node);
    for (const route of this.#routes.values()) {
      if (route.connection?.from === port) {
        this.#forgetGuest(route, route.connection, delay);
        route.connection = undefined;
      }
      if (route.connection?.to !== port) continue;
      const { connection } = route;
      this.#timeline.add(delay, "link", () => {
        if (route.connection !== connection) return;
        this.#disconnect(route, "the peer is gone");
        if (this.#ports.has(node) || this.#deps.refuses?.(route) === false) return;
        this.#reportGone(route, port.id);
      });
    }
  }

  /** Ends the connections of the paused process on `node`, and accepts none until it is resumed. */
  stall(node: NodeId): void {
    const port = this.#ports.get(node);
    if (port === undefined || port.isStalled) return;
    port.isStalled = true;
    for (const id of this.#deps.ids) if (id !== node) this.#part(id, node, "the peer fell silent");
    this.#timeline.reach(port.life, "link", () => {
      port.isStalled = false;
      this.#connectAll(node);
    });
  }

  /** Loses all frames on these links, until each has been healed as often as it was cut. */
  cut(links: readonly Link[]): void {
    for (const { from, to } of links) {
      this.#route(from, to).cuts += 1;
      const notice = (route: Route): void => {
        if (!this.isWhole(route)) this.#disconnect(route, "the peer fell silent");
      };
      // A connection needs both directions.
      this.#timeline.add(this.#deps.deadConnectionUs, "link", () => {
        notice(this.#route(from, to));
        notice(this.#route(to, from));
      });
    }
  }

  uncut(links: readonly Link[]): void {
    for (const { from, to } of links) {
      const route = this.#route(from, to);
      assert(route.cuts > 0, "what is healed was cut");
      route.cuts -= 1;
      const backoffUs = this.#deps.backoffUs?.(route);
      this.#connectLater(from, to, backoffUs);
      this.#connectLater(to, from, backoffUs);
    }
  }

  /** Heals and unclogs all links, however often they were cut and clogged. */
  heal(): void {
    for (const route of this.#routes.values()) {
      route.cuts = 0;
      route.clogs = 0;
      this.#connectLater(route.from, route.to);
      for (const arrive of route.clogged.splice(0)) arrive();
    }
  }

  /** Holds back everything on a link, until it has been unclogged as often as it was clogged. */
  clog({ from, to }: Link): void {
    this.#route(from, to).clogs += 1;
  }

  unclog({ from, to }: Link): void {
    const route = this.#route(from, to);
    assert(route.clogs > 0, "what is unclogged was clogged");
    route.clogs -= 1;
    if (route.clogs > 0) return;
    for (const arrive of route.clogged.splice(0)) arrive();
  }

  /**
   * Breaks a connection, which is soon established again. Until then, something refuses it, as if the other
   * process had ended.
   */
  reset({ from, to }: Link): void {
    const route = this.#route(from, to);
    this.#disconnect(route, "connection reset");
    this.#reportGone(route, this.#idAt(to));
    this.#connectLater(from, to);
  }

  /** Gives a link a rate and a distance. Its frames go through a `SendQueue` from now on. */
  setSpeed({ from, to }: Link, speed: LinkSpeed): void {
    this.#route(from, to).speed = speed;
  }

  /** The size of the frames that wait for their turn on a link. */
  queuedBytes({ from, to }: Link): number {
    return this.#route(from, to).connection?.queue?.bytes ?? 0;
  }

  /** The links that are cut. */
  get cuts(): Link[] {
    return [...this.#routes.values()].flatMap(({ from, to, cuts }) =>
      cuts > 0 ? { from, to } : [],
    );
  }

  /** Whether frames from one node reach the other. */
  isConnected(from: NodeId, to: NodeId): boolean {
    const route = this.#route(from, to);
    return route.connection !== undefined && route.cuts === 0 && route.clogs === 0;
  }

  /** Whether neither direction of a link is cut. */
  isWhole({ from, to }: Link): boolean {
    return this.#route(from, to).cuts === 0 && this.#route(to, from).cuts === 0;
  }

  /** A machine answers even if its process is paused, but not if it is down. */
  #answers(life: Life, to: NodeId, timeoutMs: number): Promise<boolean> {
    const route = this.#route(life.node, to);
    const isThere = this.#ports.has(to) && this.isWhole(route) && route.clogs === 0;
    const delay = isThere ? this.#deps.connectUs : timeoutMs * usPerMs;
    return new Promise((resolve) => {
      this.#timeline.add(delay, "link", () => {
        this.#timeline.reach(life, "link", () => resolve(isThere));
      });
    });
  }

  #send(route: Route | undefined, chunks: readonly Uint8Array[], onSent?: () => void): boolean {
    const connection = route?.connection;
    if (route === undefined || connection === undefined) return false;
    const bytes = bytesOf(chunks);
    if (connection.queue?.fits(bytes) === false) return false;
    const frame = decodeFrame(chunks);
    const number = ++route.sentCount;
    this.#deps.sent(route, frame, number);
    if (connection.isStuck) {
      this.#deps.happened("frame-stuck", route);
      return true;
    }
    if (bytes > frameBytesMaxDefault) {
      // As over TCP, the receiver ends the connection.
      this.#timeline.add(this.#deps.connectUs, "link", () => this.reset(route));
      return true;
    }
    const fate = this.#deps.fate(route, number);
    if (fate?.kind === "lost") {
      this.#deps.happened("frame-lost", route);
      return true;
    }
    const delay = this.#deps.delay(route, number, frame);
    // A frame in one chunk has its own copy of the bytes, so no buffer needs to be held.
    const release = chunks.length > 1 ? this.buffers.hold(chunks) : undefined;
    const arrive = (): void => {
      release?.();
      this.#arrive(route, connection, { type: frame.type, payload: frame.payload.slice() }, number);
    };
    if (fate?.kind === "late") {
      this.#deps.happened("frame-late", route);
      this.#timeline.add(delay + fate.late, "frame", arrive);
      return true;
    }
    route.carry(connection, this.#timeline, { bytes, delayUs: delay, arrive, release, onSent });
    if (fate?.kind !== "twice") return true;
    this.#deps.happened("frame-duplicated", route);
    this.#timeline.add(delay + fate.late, "frame", arrive);
    return true;
  }

  #arrive(route: Route, connection: Connection, frame: Frame, number: number): void {
    const { to: port } = connection;
    if (route.cuts > 0) {
      this.#deps.happened("frame-cut-off", route);
      return;
    }
    if (route.clogs > 0) {
      this.#deps.happened("frame-clogged", route);
      route.clogged.push(() => this.#arrive(route, connection, frame, number));
      return;
    }
    if (this.#ports.get(route.to) !== port) return;
    if (number < route.arrivedMax) this.#deps.happened("frame-reordered", route);
    route.arrivedMax = Math.max(route.arrivedMax, number);
    this.#timeline.reach(port.life, "frame", () => {
      port.receiver.onFrame(connection.from.id, frame);
      this.#deps.arrived?.(route, number);
    });
  }

  #connectAll(node: NodeId): void {
    for (const id of this.#deps.ids) {
      this.#connectLater(node, id);
      this.#connectLater(id, node);
    }
  }

  #connectLater(from: NodeId, to: NodeId, backoffUs: Microseconds = 0): void {
    if (from === to) return;
    const route = this.#route(from, to);
    this.#timeline.add(backoffUs + this.#deps.connectUs, "link", () => {
      const gaveUp = (): void => this.#deps.happened("lookup-given-up", route);
      this.#ports.get(from)?.names.dial(to, () => this.#connect(route), gaveUp);
    });
  }

  #connect(route: Route): void {
    const from = this.#ports.get(route.from);
    const to = this.#ports.get(route.to);
    if (from === undefined || to === undefined || !this.isWhole(route)) return;
    if (route.connection?.to === to || from.isStalled || to.isStalled) return;
    // A connection that remains from an earlier process of the peer.
    this.#disconnect(route, "the peer has started again");
    if (!dials(from, to)) return;
    const former = from.routes.get(to.id);
    if (former?.connection?.to.id === to.id) {
      // Only the best guess of the peer's address replaces a connection.
      if (from.book.addressesOf(to.id)[0] !== to.address) return;
      this.#disconnect(former, "the peer has moved");
    }
    const introduction = introductionOf(from);
    const refusal = to.book.refusal(introduction);
    if (refusal?.code === "removed") {
      this.#timeline.reach(from.life, "link", () => from.receiver.onRemoved(to.id));
      return;
    }
    const isUnwanted = from.book.reach(introductionOf(to)) !== undefined;
    if (isUnwanted || refusal !== undefined) {
      const areApart = from.book.isForeign(introductionOf(to)) || to.book.isForeign(introduction);
      const refused = refusal === undefined ? this.#route(route.to, route.from) : route;
      this.#deps.happened(areApart ? "groups-kept-apart" : "connection-refused", refused);
      tellRefused(this.#timeline, from, to);
      tellRefused(this.#timeline, to, from);
      return;
    }
    const { isNews, evicted } = to.book.admit(introduction);
    const connection: Connection = { from, to, isStuck: false };
    route.connection = connection;
    from.routes.set(to.id, route);
    this.#deps.happened("connected", route);
    if (this.#deps.isNarrow(route)) {
      const isOpen = (): boolean => route.connection === connection;
      connection.isStuck = !from.blackHoles.begin(to.life, isOpen, (reason) => {
        this.#disconnect(route, reason);
        this.#connectLater(route.from, route.to);
      });
    }
    // The port may leave out the incarnation. Worlds without addresses cover that case.
    const incarnation = to.address === "" ? undefined : to.incarnation;
    this.#timeline.reach(from.life, "link", () => from.receiver.onConnected(to.id, incarnation));
    if (isNews) this.#timeline.reach(to.life, "link", () => to.receiver.onPeerSeen(introduction));
    // The handshake may have told the peer for the first time whom to connect to, or where.
    if (from.address !== "" || to.book.guests.includes(from.id)) {
      this.#connectLater(route.to, route.from);
    }
    const evictedAt = evicted === undefined ? undefined : this.#callerOf(route.to, evicted);
    if (evictedAt !== undefined) this.#part(evictedAt, route.to, "another node took its place");
  }

  /** Connects a process again to those that may not know yet where its group began. */
  #introduce(port: Port): void {
    const { node } = port.life;
    for (const id of this.#deps.ids) {
      if (id === node || port.book.isRecorded(this.#idAt(id))) continue;
      this.#timeline.add(0, "link", () => {
        const route = this.#route(node, id);
        if (route.connection?.from === port) this.#disconnect(route, "it introduces itself again");
      });
    }
    this.#review(port);
  }

  /** Opens and closes connections according to what a process now knows about its group. */
  #review(port: Port): void {
    const { book } = port;
    const { node } = port.life;
    const leaving: NodeId[] = [];
    for (const id of this.#deps.ids) {
      if (id === node) continue;
      this.#connectLater(node, id);
      this.#connectLater(id, node);
      const { connection } = this.#route(id, node);
      if (!book.knows(this.#idAt(id))) leaving.push(id);
      else if (connection?.to === port && book.refusal(introductionOf(connection.from))) {
        this.#timeline.add(0, "link", () => {
          const route = this.#route(id, node);
          if (route.connection === connection) this.#disconnect(route, "it is not who it was");
        });
      }
    }
    this.#timeline.add(this.#deps.deadConnectionUs, "link", () => {
      if (this.#ports.get(node) !== port) return;
      for (const id of leaving) {
        if (book.knows(this.#idAt(id)) || !this.#part(id, node, "it is no longer a peer")) continue;
        this.#connectLater(id, node);
      }
    });
  }

  /** Ends the connections between `a` and `b`. Returns whether there were any. */
  #part(a: NodeId, b: NodeId, reason: string): boolean {
    const routes = [this.#route(a, b), this.#route(b, a)].filter(
      (route) => route.connection !== undefined,
    );
    for (const route of routes) this.#disconnect(route, reason);
    return routes.length > 0;
  }

  #disconnect(route: Route, reason: string): void {
    const { connection } = route;
    if (connection === undefined) return;
    route.connection = undefined;
    this.#deps.happened("disconnected", route);
    const { life, receiver, book } = connection.from;
    book.lose(connection.to.id);
    this.#timeline.reach(life, "link", () => receiver.onDisconnected(connection.to.id, reason));
    this.#forgetGuest(route, connection, 0);
  }

  #reportGone(route: Route, peer: NodeId): void {
    const port = this.#ports.get(route.from);
    if (port === undefined) return;
    this.#deps.happened("peer-gone", route);
    this.#timeline.reach(port.life, "link", () => port.receiver.onPeerGone?.(peer));
  }

  /** The connection from a guest ended. The connection to it ends, too, once that is noticed. */
  #forgetGuest(route: Route, { from, to }: Connection, delay: Microseconds): void {
    if (!to.book.guests.includes(from.id)) {
      to.book.forget(from.id);
      return;
    }
    this.#timeline.add(delay, "link", () => {
      const isBack = this.#callerOf(route.to, from.id) !== undefined;
      if (isBack || !to.book.forget(from.id)) return;
      if (this.#idAt(route.from) !== from.id) return;
      if (this.#ports.get(route.to) !== to) return;
      this.#disconnect(this.#route(route.to, route.from), "the peer closed its connection");
    });
  }

  /** The computer from which the replica `peer` is connected to `computer`, if it is. */
  #callerOf(computer: NodeId, peer: NodeId): NodeId | undefined {
    return this.#deps.ids.find(
      (id) => this.#routes.get(keyOf(id, computer))?.connection?.from.id === peer,
    );
  }

  /** The node id of the latest replica on a computer, or the id of the computer if it has had none. */
  #idAt(computer: NodeId): NodeId {
    return this.#latestIds.get(computer) ?? computer;
  }

  #route(from: NodeId, to: NodeId): Route {
    let route = this.#routes.get(keyOf(from, to));
    if (route === undefined) this.#routes.set(keyOf(from, to), (route = new Route(from, to)));
    return route;
  }
}

function keyOf(from: NodeId, to: NodeId): number {
  return from * 1000 + to;
}
