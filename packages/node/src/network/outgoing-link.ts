import type net from "node:net";
import { type NodeId, RaftError } from "@quorate/core";
import { backoffMs, LinkProbe, pieceBytesMax } from "@quorate/runtime";
import { decodeRefusal, decodeWelcome, type Frame, FrameReader } from "@quorate/wire";
import { type Address, formatAddress, sameAddress } from "../addresses/address.ts";
import { connectionFailure, wasRefused, wasReset } from "../addresses/connection-failure.ts";
import { dial } from "./dial.ts";
import {
  checkWelcome,
  handshakeFrameBytesMax,
  helloFrame,
  type Identity,
  probeFrames,
  promptFrame,
  readRefusal,
} from "./handshake.ts";
import { newCheck } from "./link-check.ts";
import type { LinkEvents, LinkSettings } from "./link-events.ts";
import type { PeerTls } from "../tls/peers.ts";
import { type Lane, SendQueue } from "./send-queue.ts";
import type { TcpLimits } from "./options.ts";
import type { Pulse } from "./pulse.ts";

/** After how many checks without progress a connection that is being closed is given up. */
const checkCountMax = 5;

/**
 * How long at least to send small slices before trying larger packets again, in milliseconds; at most twice
 * as long, so that a leader does not interrupt all its connections together.
 */
const narrowMsMin = 600_000;

/** The state of a link. Only `open` accepts frames. */
type LinkState =
  /** The link has no address yet, or is between two attempts to connect. */
  | { readonly kind: "waiting"; readonly timer: NodeJS.Timeout | undefined }
  /** Connecting, or waiting for the welcome. */
  | {
      readonly kind: "greeting";
      readonly address: Address;
      readonly socket: net.Socket;
      readonly deadline: NodeJS.Timeout;
    }
  | {
      readonly kind: "open";
      readonly address: Address;
      readonly socket: net.Socket;
      readonly queue: SendQueue;
      readonly endChecks: () => void;
      readonly sinceMs: number;
    }
  | { readonly kind: "over" };

/** What to do when the connection of a link ends. */
type Plan =
  /** Try again after a wait. */
  | { readonly kind: "reconnect" }
  /** Try again at once. */
  | { readonly kind: "move" }
  /** Do not try again. `timer` closes the connection, or first its stream of frames. */
  | {
      readonly kind: "retire";
      readonly timer: NodeJS.Timeout | undefined;
      readonly isEnding: boolean;
    };

/** How a connection has ended: nobody listens there, the other side has hung up, or in any other way. */
type Ending = "refused" | "hung-up" | "other";

/**
 * This node's connection to one peer. It carries only this node's frames, and is restored whenever it is
 * lost. The other side repeats its welcome as long as it is alive, and says how much has arrived. Without
 * that, a peer whose machine has vanished, or to which large packets get lost, would appear to accept bytes
 * for minutes before TCP notices, and the retransmission timeout would grow so long that the peer stays
 * unreachable long after it is back.
 */
export class OutgoingLink {
  readonly #peer: NodeId;
  readonly #identity: Identity;
  readonly #limits: TcpLimits;
  readonly #events: LinkEvents;
  readonly #tls: PeerTls | undefined;
  readonly #lookup: net.LookupFunction;
  readonly #linkProbe: LinkProbe;
  readonly #pulse: Pulse;
  readonly #isSpare: LinkSettings["isSpare"];
  /** Where the peer may be, best guess first. */
  #addresses: readonly Address[] = [];
  /**
   * Attempts without a welcome since the best guess last changed: each failure moves on to the next address.
   */
  #missCount = 0;
  /** Where the peer was last reached. */
  #reachedAt: Address | undefined;
  #state: LinkState = { kind: "waiting", timer: undefined };
  #plan: Plan = { kind: "reconnect" };
  /** Failed attempts and short-lived connections since the last one that lasted. */
  #failureCount = 0;
  /** Whether no attempt to connect has ended since a connection was lost. */
  #isJustLost = false;

  constructor(peer: NodeId, settings: LinkSettings, events: LinkEvents) {
    const { identity, limits, tls, lookup, pulse, calmCount, isSpare } = settings;
    this.#peer = peer;
    this.#identity = identity;
    this.#limits = limits;
    this.#tls = tls;
    this.#lookup = lookup;
    this.#events = events;
    this.#pulse = pulse;
    this.#isSpare = isSpare;
    const retryMs = narrowMsMin * (1 + Math.random());
    this.#linkProbe = new LinkProbe(limits.deadConnectionMs, retryMs, calmCount);
  }

  /** The other end of the open connection: an IP address, so that nothing needs to be looked up. */
  get otherEnd(): Address | undefined {
    if (this.#state.kind !== "open") return undefined;
    const { remoteAddress: host, remotePort: port } = this.#state.socket;
    return host === undefined || port === undefined ? undefined : { host, port };
  }

  /** Bytes that the kernel has not accepted yet. */
  get queuedBytes(): number {
    return this.#state.kind === "open" ? this.#state.queue.bytes : 0;
  }

  /** Whether only small packets seem to reach the peer. */
  get isNarrow(): boolean {
    return this.#linkProbe.isNarrow;
  }

  /**
   * Connects to one of `addresses` from now on: first the best guess, then the next one after each failure,
   * and after a lost connection the same one again. A new best guess is tried at once, and replaces a
   * connection to any other address. If the link was being retired, it no longer is.
   */
  setAddresses(addresses: readonly Address[]): void {
    const [before, best] = [this.#addresses[0], addresses[0]];
    this.#addresses = addresses;
    this.#stay();
    if (best === undefined || sameAddress(before, best)) return;
    this.#missCount = 0;
    this.#failureCount = 0;
    if (this.#state.kind === "waiting") this.hurry();
    else if (this.#state.kind !== "over" && !sameAddress(this.#state.address, best)) {
      this.#move("its address has changed");
    }
  }

  /** Connects again, because this node or the peer has more to say about itself. */
  introduceAgain(): void {
    if (this.#plan.kind === "reconnect") this.#move("this node introduces itself again");
  }

  /** Cuts short a wait between two attempts: there is reason to believe that the peer is back. */
  hurry(): void {
    if (this.#state.kind !== "waiting") return;
    clearTimeout(this.#state.timer);
    this.#connect();
  }

  /** Queues a frame; returns false if it was dropped. */
  send(chunks: readonly Uint8Array[], lane: Lane, onSent?: () => void): boolean {
    return this.#state.kind === "open" && this.#state.queue.push(chunks, lane, onSent);
  }

  /** Like `send`, for an urgent frame that need not wait for the others of this iteration of the event loop. */
  sendAtOnce(chunks: readonly Uint8Array[]): boolean {
    return this.#state.kind === "open" && this.#state.queue.pushAtOnce(chunks);
  }

  /**
   * Stops connecting. An open connection stays for `lingerMs`, and then until everything queued has been
   * sent, or can no longer be expected to be.
   */
  retire(lingerMs: number): void {
    const state = this.#state;
    if (state.kind === "over" || this.#plan.kind === "retire") return;
    if (state.kind !== "open") {
      this.close();
      this.#events.onOver();
      return;
    }
    const end = (): void => {
      state.queue.end();
      const { deadConnectionMs } = this.#limits;
      const timer = setTimeout(() => state.socket.destroy(), deadConnectionMs);
      this.#plan = { kind: "retire", timer, isEnding: true };
    };
    this.#plan = { kind: "retire", timer: setTimeout(end, lingerMs), isEnding: false };
  }

  /** Stops connecting, and gives up the current connection. */
  abandon(reason: string): void {
    this.retire(0);
    if (this.#state.kind === "open") this.#state.socket.destroy(new Error(reason));
  }

  /**
   * Stops connecting. Ends the current connection once everything has been sent and the peer has read it, or
   * once nothing has been sent for `lingerMs`, or when `lingerMs` and `deadConnectionMs` have passed.
   * Resolves then. Nothing more can be sent.
   */
  async finish(lingerMs: number): Promise<void> {
    const state = this.#state;
    if (state.kind === "open") {
      this.retire(lingerMs);
      const { socket, queue } = state;
      queue.end();
      let stalledCount = 0;
      let { takenBytes } = queue;
      // Checks are counted, too: on a busy machine, time can pass in which nothing could be sent.
      const checks = setInterval(() => {
        stalledCount = queue.takenBytes === takenBytes ? stalledCount + 1 : 0;
        takenBytes = queue.takenBytes;
        if (stalledCount >= checkCountMax) socket.destroy();
      }, lingerMs / checkCountMax);
      await new Promise((resolve) => socket.once("close", resolve));
      clearInterval(checks);
    }
    this.close();
  }

  /** Closes the connection, makes no other, and reports nothing more. */
  close(): void {
    this.#release();
    if (this.#plan.kind === "retire") clearTimeout(this.#plan.timer);
    this.#state = { kind: "over" };
  }

  /** Cancels a retirement. */
  #stay(): void {
    const plan = this.#plan;
    if (plan.kind !== "retire") return;
    clearTimeout(plan.timer);
    this.#plan = { kind: "reconnect" };
    if (plan.isEnding) this.#move("replaced by a new connection");
  }

  /** Gives up the current connection, and connects at once to the next address. */
  #move(reason: string): void {
    if (this.#state.kind !== "greeting" && this.#state.kind !== "open") return;
    this.#plan = { kind: "move" };
    this.#state.socket.destroy(new Error(reason));
  }

  #connect(): void {
    const address = this.#addresses[this.#missCount % Math.max(1, this.#addresses.length)];
    if (address === undefined) {
      this.#state = { kind: "waiting", timer: undefined };
      return;
    }
    const tls = this.#tls;
    const { handshakeTimeoutMs: timeoutMs } = this.#limits;
    const { socket, deadline } = dial(address, { tls, lookup: this.#lookup, timeoutMs });
    const reader = new FrameReader({ frameBytesMax: handshakeFrameBytesMax });
    this.#state = { kind: "greeting", address, socket, deadline };
    let reason: string | undefined;
    let ending: Ending = "hung-up";
    let helloAtMs = 0;
    socket.once(tls === undefined ? "connect" : "secureConnect", () => {
      helloAtMs = performance.now();
      const problem = tls?.problemOf(socket, this.#peer);
      if (problem === undefined) socket.write(helloFrame(this.#identity, this.#peer));
      else socket.destroy(this.#refused(problem));
    });
    socket.on("data", (bytes: Buffer) => {
      try {
        for (const frame of reader.push(bytes)) this.#onFrame(socket, frame, helloAtMs);
      } catch (error) {
        if (!(error instanceof RaftError)) throw error;
        reason = error.message;
        ending = "other";
        socket.destroy();
      }
    });
    socket.on("error", (error: Error) => {
      const failure = tls?.failureOf(error, "called node");
      reason = failure?.message ?? connectionFailure(error);
      ending = endingOf(error);
      if (failure !== undefined && this.#state.kind === "greeting") this.#refused(failure);
    });
    socket.on("close", () => this.#onClose(socket, reason, ending));
  }

  #onFrame(socket: net.Socket, frame: Frame, helloAtMs: number): void {
    const state = this.#state;
    if (state.kind !== "greeting" && state.kind !== "open") return;
    if (state.socket !== socket) return;
    if (frame.type === "refusal" && state.kind === "greeting") {
      this.#events.onReached(decodeRefusal(frame.payload));
      throw this.#refused(readRefusal(frame.payload));
    }
    if (frame.type !== "welcome") {
      throw new RaftError("malformed", `a ${frame.type} frame is not allowed here`);
    }
    const welcome = decodeWelcome(frame.payload);
    const { received = 0 } = welcome;
    if (state.kind === "open") {
      state.queue.confirm(received);
      return;
    }
    const contradiction = checkWelcome(frame.payload) ?? this.#events.onReached(welcome);
    if (contradiction !== undefined) throw this.#refused(contradiction);
    clearTimeout(state.deadline);
    this.#onWelcome(state, received, performance.now() - helloAtMs);
    this.#events.onConnected(welcome.incarnation?.slice());
  }

  #onWelcome(
    { address, socket }: LinkState & { readonly kind: "greeting" },
    received: number,
    roundTripMs: number,
  ): void {
    const { sendQueueBytesMax, snapshotQueueBytesMax } = this.#limits;
    const limits = { urgent: sendQueueBytesMax, bulk: snapshotQueueBytesMax };
    const linkProbe = this.#linkProbe;
    const sinceMs = performance.now();
    linkProbe.begin(sinceMs, roundTripMs);
    const rate = { pieceBytesMax: linkProbe.isNarrow ? pieceBytesMax : undefined };
    const queue = new SendQueue(socket, limits, rate);
    queue.confirm(received);
    queue.push(linkProbe.isNarrow ? promptFrame() : probeFrames(), "urgent");
    socket.on("data", () => linkProbe.heard());
    const mayBeSpare = !linkProbe.isNarrow;
    const isSpare = (): boolean => mayBeSpare && this.#isSpare?.(this.#peer) === true;
    const endChecks = this.#pulse.add(
      newCheck({ socket, queue, linkProbe, isSpare }, this.#limits),
    );
    this.#reachedAt = address;
    this.#state = { kind: "open", address, socket, queue, endChecks, sinceMs };
  }

  /**
   * Decides what to do after a connection has ended; `reason` is undefined if it was closed in an orderly
   * way.
   */
  #onClose(socket: net.Socket, reason: string | undefined, ending: Ending): void {
    const state = this.#state;
    if ((state.kind !== "greeting" && state.kind !== "open") || state.socket !== socket) return;
    const plan = this.#plan;
    const lasted =
      state.kind === "open" && performance.now() - state.sinceMs >= this.#limits.reconnectMsMax;
    // The kernel closes the sockets of a killed process one by one. Until it comes to the listener, that
    // still accepts connections, which are then reset. Only the next attempt is refused.
    const mayBeDying = state.kind === "greeting" && this.#isJustLost && ending === "hung-up";
    this.#isJustLost = state.kind === "open";
    if (!mayBeDying) this.#failureCount = lasted ? 1 : this.#failureCount + 1;
    if (state.kind === "greeting" && plan.kind !== "move" && !mayBeDying) this.#missCount++;
    this.#release();
    if (plan.kind === "retire") {
      clearTimeout(plan.timer);
      this.#state = { kind: "over" };
      this.#events.onOver();
      if (state.kind === "open") this.#events.onDisconnected(reason ?? "it is no longer a peer");
      return;
    }
    this.#state = { kind: "waiting", timer: undefined };
    this.#plan = { kind: "reconnect" };
    if (plan.kind === "move") this.#failureCount = 0;
    const why = reason ?? "the peer closed the connection";
    if (state.kind === "open") this.#events.onDisconnected(why);
    else if (plan.kind !== "move") {
      const isDeserted = ending === "refused" && sameAddress(state.address, this.#reachedAt);
      this.#events.onConnectFailed(why, isDeserted);
    }
    // A listener may have closed this link, or given it other addresses.
    if (this.#state.kind !== "waiting" || this.#state.timer !== undefined) return;
    // A connection that lasted is restored at once, so that the end of a process is noticed at once.
    if (plan.kind === "move" || lasted || mayBeDying) this.hurry();
    else this.#connectLater();
  }

  #connectLater(): void {
    const { reconnectMsMin: firstMs, reconnectMsMax: longestMs } = this.#limits;
    // With full jitter, nodes that lost a peer at the same moment do not all return to it together.
    const delayMs =
      Math.random() * backoffMs(Math.max(1, this.#failureCount), { firstMs, longestMs });
    this.#state = { kind: "waiting", timer: setTimeout(() => this.#connect(), delayMs) };
  }

  /** Frees the resources of the current state. */
  #release(): void {
    const state = this.#state;
    if (state.kind === "waiting") clearTimeout(state.timer);
    if (state.kind === "greeting") clearTimeout(state.deadline);
    if (state.kind === "open") state.endChecks();
    if (state.kind === "greeting" || state.kind === "open") state.socket.destroy();
  }

  #refused(error: RaftError): RaftError {
    const address = this.#state.kind === "greeting" ? formatAddress(this.#state.address) : "";
    this.#events.onRefused({ direction: "outgoing", peer: this.#peer, address, error });
    return error;
  }
}

function endingOf(error: Error): Ending {
  if (wasRefused(error)) return "refused";
  return wasReset(error) ? "hung-up" : "other";
}
