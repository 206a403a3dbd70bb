import type { Socket } from "node:net";
import { at, type NodeId, none, punctuated, RaftError } from "@quorate/core";
import { type Endpoint, formingTimes, instanceCountMax } from "@quorate/forming";
import { type Network, Scope } from "@quorate/runtime";
import { type Address, formatAddress } from "../addresses/address.ts";
import { newLookup } from "../addresses/name-lookup.ts";
import type { RefusedConnection } from "../network/handshake.ts";
import { type Listener, type OnCaller, TcpListener } from "../network/listener.ts";
import { type TcpLimits, validateTcpOptions } from "../network/options.ts";
import { TcpNetwork } from "../network/tcp.ts";
import { systemCode } from "../system/system-code.ts";
import { UnfakedClock } from "../system/unfaked-clock.ts";
import { PeerTls, type PeerTlsOptions } from "../tls/peers.ts";
import type { Discovery } from "./discovery.ts";
import { OwnAddress } from "./own-host.ts";
import { answer, ask, type Asker, questionFrameBytesMax } from "./questions.ts";
import { isKubernetesService } from "./service-name.ts";

/** The options of a `TcpEndpoint`. */
export interface TcpEndpointOptions {
  readonly clusterId: string;
  /** The addresses to try, in order. The endpoint listens at the first that is free. */
  readonly places: readonly Address[];
  /** The address to announce. By default it is the one listened at, or the one that discovery suggests. */
  readonly advertise: Address | undefined;
  readonly discovery: Pick<Discovery, "find" | "close"> & Partial<Discovery>;
  readonly tls: PeerTlsOptions | undefined;
  readonly connections: Partial<TcpLimits>;
  readonly onRefused: (refusal: RefusedConnection) => void;
}

/** How long an incoming connection of a peer is held while there is no replica, in milliseconds. */
const holdMs = 1000;
/** How long, and how often, a place is tried that is no address of this machine yet, in milliseconds. */
const lateAddressMs = 10_000;
const againMs = 250;

/** The `Endpoint` of an instance over TCP. One port serves both questions and the peers of its replica. */
export class TcpEndpoint implements Endpoint {
  readonly #options: TcpEndpointOptions;
  readonly #asker: Asker;
  readonly #listener: TcpListener;
  #listen: Address;
  /** Undefined until it listens, and if it was told what to announce. */
  #own: OwnAddress | undefined;
  readonly #scope = new Scope(new UnfakedClock());
  /** Receives the connections of peers. Undefined while there is no replica. */
  #onPeer: OnCaller | undefined;
  /** For each held connection, the function that hands it to the next replica. */
  readonly #held = new Set<() => void>();

  /** Throws `invalid_options` if an option is wrong. */
  constructor(options: TcpEndpointOptions) {
    const { clusterId, places, connections, onRefused } = options;
    this.#listen = at(places, 0);
    const { limits } = validateTcpOptions({
      handshakeCountMax: 4 * instanceCountMax,
      handshakeTimeoutMs: formingTimes.answer,
      ...connections,
      id: 1,
      clusterId,
      listen: formatAddress(this.#listen),
      peers: new Map(),
    });
    const tls = options.tls && new PeerTls(options.tls, { id: none, clusterId });
    this.#options = options;
    this.#asker = { tls, lookup: newLookup(), sockets: new Set<Socket>() };
    this.#listener = new TcpListener({
      limits,
      tls,
      onRefused,
      frameBytesMax: questionFrameBytesMax,
    });
  }

  get address(): string {
    const { host, port } = this.#listen;
    return formatAddress(this.#options.advertise ?? { host: this.#own?.host ?? host, port });
  }

  async open(answerOf: (question: Uint8Array) => Promise<Uint8Array>): Promise<void> {
    const onCaller: OnCaller = (caller, frames) => {
      const [first] = frames;
      if (this.#isKeptFrom(caller.socket)) caller.socket.destroy();
      else if (first?.type === "call") void answer(caller.socket, first, answerOf);
      else if (this.#onPeer === undefined) this.#hold(caller, frames);
      else this.#onPeer(caller, frames);
    };
    this.#asker.tls?.start();
    let failure = await this.#listenAtFirstFree(onCaller);
    for (let waitedMs = 0; waitedMs < lateAddressMs; waitedMs += againMs) {
      if (systemCode(failure?.cause) !== "EADDRNOTAVAIL") break;
      await this.#scope.sleep(againMs);
      if (!this.#scope.isRunning) break;
      failure = await this.#listenAtFirstFree(onCaller);
    }
    if (failure === undefined) return;
    const remedy =
      "Give this instance an address of its own with QUORATE_LISTEN, or set QUORATE_DISCOVER=local " +
      "for several processes on one machine";
    throw new RaftError("invalid_options", `${punctuated(failure.reason)} ${remedy}`, {
      cause: failure,
    });
  }

  async discover(): Promise<readonly string[]> {
    let found: readonly string[] = [];
    try {
      found = await this.#options.discovery.find();
    } finally {
      this.#own?.onFound(found);
    }
    const obstacle = this.#own?.obstacleFor(found);
    if (obstacle !== undefined) throw new RaftError("unavailable", obstacle);
    // Nothing need listen at an instance's second address, and one that does not answer holds up a founding.
    const isOtherKind = (address: string): boolean =>
      address.startsWith("[") !== this.address.startsWith("[");
    return found.filter(
      (one) => !isOtherKind(one) || this.#options.discovery.isDoubled?.(one) !== true,
    );
  }

  get namesService(): boolean {
    return this.#options.discovery.names?.some((name) => isKubernetesService(name)) === true;
  }

  isPartial(): boolean {
    return this.#options.discovery.isPartial?.() === true;
  }

  isExpected(address: string): boolean {
    return this.#options.discovery.isExpected?.(address) === true;
  }

  ask(address: string, question: Uint8Array, timeoutMs: number): Promise<Uint8Array> {
    const obstacle = this.#scope.isRunning
      ? this.#own?.obstacleFor([address])
      : "the instance is closed";
    // To the asker, this is silence: it has learned nothing about who is at the address.
    if (obstacle !== undefined) return Promise.reject(new RaftError("deadline_exceeded", obstacle));
    return ask(this.#asker, address, question, timeoutMs);
  }

  network(id: NodeId, isSpare?: (peer: NodeId) => boolean): Network {
    const { clusterId, connections, onRefused } = this.#options;
    const { address } = this;
    let own: OnCaller | undefined;
    const silence = (): void => {
      if (this.#onPeer === own) this.#onPeer = undefined;
    };
    const listener: Listener = {
      listen: async (_, onCaller) => {
        this.#onPeer = own = onCaller;
        // Held connections are handed over in the next iteration of the event loop, when the network has
        // finished opening.
        setImmediate(() => {
          for (const handOver of this.#held) handOver();
        });
        return this.#listen.port;
      },
      unref: () => {},
      silence,
      close: async () => silence(),
    };
    return new TcpNetwork(
      {
        ...connections,
        id,
        clusterId,
        listen: address,
        advertise: address,
        peers: new Map(),
        onRefused,
      },
      { listener, tls: this.#asker.tls, isSpare, address: () => this.address },
    );
  }

  async close(): Promise<void> {
    this.#scope.stop();
    this.#options.discovery.close();
    this.#asker.tls?.close();
    for (const socket of this.#asker.sockets) socket.destroy();
    await this.#listener.close();
  }

  /** Resolves with the last failure, if no place is free. */
  async #listenAtFirstFree(onCaller: OnCaller): Promise<RaftError | undefined> {
    let failure: RaftError | undefined;
    for (const place of this.#options.places) {
      try {
        this.#listen = { ...place, port: await this.#listener.listen(place, onCaller) };
        if (this.#options.advertise === undefined) this.#own = new OwnAddress(place.host);
        return undefined;
      } catch (error) {
        if (!(error instanceof RaftError)) throw error;
        failure = error;
      }
    }
    return failure;
  }

  /** Whether the caller at `socket` could only be told an address that it must not hear. */
  #isKeptFrom({ remoteAddress = "::1" }: Socket): boolean {
    const host = remoteAddress.replace(/^::ffff:(?=\d+\.)|%.*/g, "");
    return this.#own?.obstacleFor([formatAddress({ host, port: this.#listen.port })]) !== undefined;
  }

  /**
   * Holds a peer's connection until there is a replica. Members dial a new learner as soon as it is added,
   * which is before its replica runs. Refusing them would cost both sides a TLS handshake for each attempt.
   */
  #hold(...[caller, frames]: Parameters<OnCaller>): void {
    const { socket } = caller;
    const timer = setTimeout(() => socket.destroy(), holdMs);
    const forget = (): void => {
      clearTimeout(timer);
      this.#held.delete(handOver);
    };
    const handOver = (): void => {
      if (this.#onPeer === undefined || socket.destroyed) return;
      forget();
      this.#onPeer(caller, frames);
    };
    this.#held.add(handOver);
    socket.once("close", forget);
  }
}
