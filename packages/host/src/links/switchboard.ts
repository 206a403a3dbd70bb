import { type NodeId, RaftError, type Ticks } from "@quorate/core";
import { type Clock, type Network, ProcessHealth, type Random, Ticker } from "@quorate/runtime";
import { FrameMemory } from "@quorate/wire";
import { type GroupId, hostOf } from "../api/ids.ts";
import type { Tap } from "./catalog-network.ts";
import type { CopyDeps, CopyNetwork } from "./copy-network.ts";
import { Link, type LinkDeps } from "./link.ts";
import { HostRequests } from "./requests.ts";
import type { Session } from "./session.ts";

/** The options of `openLinks`. */
export interface LinksOptions {
  /** The id of this host. */
  readonly id: NodeId;
  /** Connects the hosts. It is opened and closed through `Links.catalogNetwork`. */
  readonly network: Network;
  readonly clock: Clock;
  readonly random: Random;
  /** The length of a tick for all groups, in milliseconds. */
  readonly tickMs: number;
  /** After how many ticks without an answer a host counts as dead. */
  readonly electionTimeoutTicks: Ticks;
}

/**
 * How many missed ticks a host makes up for after a pause. `Switchboard` says why they are few, and the value
 * is empirical. `test/links.test.ts` fails with a quarter of this value.
 */
const catchUpTicksMax = 2;

/** Why a host cannot be reached, as the copies were told. */
interface Outage {
  reason: string | undefined;
  isGone: boolean;
}

/**
 * The demultiplexer of a host. It has one `Link` for each other host, and one `CopyNetwork` for each *copy*,
 * which is the replica of a group on this host. It routes each incoming frame to the copy of its group, and
 * reports each change of a link to all copies. Once in an iteration of the event loop, it flushes the links'
 * sessions, which batch the frames of all groups into *bundles*.
 *
 * The copies take their ticks in step, so their heartbeats share bundles. A busy host does not make up for
 * most ticks that it has missed, so the timeouts of hundreds of elections stretch with the delay that they
 * cause. Nor does a copy give up its leadership because the event loop lags: hundreds of transfers would add
 * to the lag.
 */
export class Switchboard implements Tap, CopyDeps {
  readonly clock: Clock;
  readonly lingerMs: number;
  readonly requests: HostRequests;
  /** Called whenever `isAlive` changes for a host. */
  readonly listeners: Set<(host: NodeId) => void> = new Set();
  /** Called whenever the session with a host ends. */
  readonly endListeners: ((host: NodeId) => void)[] = [];
  /** The health of this host's disk, event loop and links, which all its copies share. */
  readonly health: ProcessHealth;
  readonly #options: LinksOptions;
  readonly #linkHost: LinkDeps;
  /** One for each host that the network is connected to. */
  readonly #links = new Map<NodeId, Link>();
  readonly #outages = new Map<NodeId, Outage>();
  readonly #copies = new Map<GroupId, CopyNetwork>();
  /** The hosts that are being probed, and from which no bundle has come since the probe began. */
  readonly #unheard = new Set<NodeId>();
  readonly #probes = new Map<NodeId, Promise<boolean>>();
  /** The sessions that may have something to send at the end of this iteration of the event loop. */
  #unflushed: Session[] = [];
  #ticker: Ticker | undefined;
  #lastNumber = 0;
  #isClosed = false;

  constructor(options: LinksOptions) {
    const { id, network, clock, random, tickMs, electionTimeoutTicks } = options;
    this.#options = options;
    this.clock = clock;
    this.health = new ProcessHealth(clock, options, hostOf);
    this.lingerMs = tickMs * electionTimeoutTicks;
    this.requests = new HostRequests(id, clock, (host) =>
      this.isAlive(host) ? this.#links.get(host)?.session : undefined,
    );
    this.#linkHost = {
      network,
      clock,
      random,
      tickMs,
      electionTimeoutTicks,
      memory: new FrameMemory(),
      flushSoon: (session) => {
        if (this.#unflushed.length === 0) clock.defer(() => this.#flush());
        if (!this.#unflushed.includes(session)) this.#unflushed.push(session);
      },
      onFrame: (session, route, frame) => {
        if (route.group === 0) this.requests.onFrame(session, route.from, frame);
        else this.#copies.get(route.group)?.onFrame(session, route, frame);
      },
      onCard: (session, group) => this.#copies.get(group)?.review(session),
      onBegun: (session) => {
        for (const copy of this.#copies.values()) copy.review(session);
      },
      onEnded: (session, reason) => {
        this.requests.onEnded(session, reason);
        for (const copy of this.#copies.values()) copy.onEnded(session, reason);
        for (const listener of this.endListeners) listener(session.peer);
      },
      onLiveness: (link) => this.#onLiveness(link),
    };
  }

  /** See `Requests.isAlive`. */
  isAlive(host: NodeId): boolean {
    return host === this.#options.id || this.#links.get(host)?.isAlive === true;
  }

  // The events of the host's network.

  onOpen(): void {
    this.#ticker = new Ticker(
      this.clock,
      this.#options.tickMs,
      catchUpTicksMax,
      (count, lateMs) => {
        this.health.loop.add(lateMs, this.clock.now());
        for (const link of this.#links.values()) link.onTicks(count);
      },
    );
    this.#ticker.keepAlive(false);
  }

  onBundle(from: NodeId, payload: Uint8Array): void {
    this.#unheard.delete(from);
    this.#links.get(from)?.onFrame(payload);
  }

  onConnected(host: NodeId): void {
    if (this.#isClosed) return;
    const link = this.#links.get(host) ?? new Link(host, this.#linkHost);
    this.#links.set(host, link);
    this.#outages.delete(host);
    link.greet();
  }

  onDisconnected(host: NodeId, reason: string): void {
    const link = this.#links.get(host);
    this.#links.delete(host);
    link?.end(reason);
  }

  /** The network reports every failed attempt. The copies are many, so they hear only of a new reason. */
  onConnectFailed(host: NodeId, reason: string): void {
    const outage = this.#outageOf(host);
    if (outage.reason === reason) return;
    outage.reason = reason;
    for (const copy of this.#copies.values()) copy.onUnreachable(host, reason, false);
  }

  onPeerGone(host: NodeId): void {
    const outage = this.#outageOf(host);
    if (outage.isGone) return;
    outage.isGone = true;
    for (const copy of this.#copies.values()) copy.onUnreachable(host, undefined, true);
  }

  onClose(): void {
    this.#isClosed = true;
    this.#ticker?.stop();
    for (const [host, link] of this.#links) {
      link.session?.flush();
      this.onDisconnected(host, "this host is closing");
    }
    this.requests.close();
  }

  // The services for the networks of the copies.

  newNumber(): number {
    return ++this.#lastNumber;
  }

  *sessions(): Iterable<Session> {
    for (const { session } of this.#links.values()) if (session !== undefined) yield session;
  }

  problemOf(host: NodeId): string | undefined {
    return this.#outages.get(host)?.reason;
  }

  /**
   * Probes whether the machine of `host` still answers. All groups that a silent host led ask at about the
   * same time, so they share one probe.
   */
  answers(host: NodeId, timeoutMs: number): Promise<boolean> {
    const pending = this.#probes.get(host);
    if (pending !== undefined) return pending;
    const probe = this.#options.network.answers?.(host, timeoutMs).then((hasAnswered) => {
      this.#probes.delete(host);
      // A congested link can delay or lose the probe, so bundles that arrive meanwhile count as an answer.
      return !this.#unheard.delete(host) || hasAnswered;
    });
    if (probe === undefined) return Promise.resolve(true);
    this.#probes.set(host, probe);
    this.#unheard.add(host);
    return probe;
  }

  isNarrow(host: NodeId): boolean {
    return this.#options.network.isNarrow?.(host) ?? false;
  }

  attach(network: CopyNetwork): void {
    if (this.#copies.has(network.group)) {
      throw new RaftError("locked", `a copy of group ${network.group} is open: close it first`);
    }
    this.#copies.set(network.group, network);
  }

  detach(network: CopyNetwork): void {
    this.#copies.delete(network.group);
  }

  #flush(): void {
    const sessions = this.#unflushed;
    this.#unflushed = [];
    for (const session of sessions) session.flush();
  }

  #outageOf(host: NodeId): Outage {
    const outage = this.#outages.get(host) ?? { reason: undefined, isGone: false };
    this.#outages.set(host, outage);
    return outage;
  }

  #onLiveness({ peer }: Link): void {
    for (const copy of this.#copies.values()) copy.onLiveness(peer);
    for (const listener of this.listeners) listener(peer);
  }
}
