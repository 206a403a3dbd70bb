import { assert, expected, type NodeId, type Ticks } from "@quorate/core";
import type { Random } from "@quorate/runtime";
import { type Bundle, decodeBundle, frameBundle } from "./bundle.ts";
import { Session, type SessionDeps } from "./session.ts";

/** What links work with. */
export interface LinkDeps extends SessionDeps {
  readonly random: Random;
  readonly electionTimeoutTicks: Ticks;
  onBegun(session: Session): void;
  onEnded(session: Session, reason: string): void;
  /** Called when `isAlive` of `link` has changed. */
  onLiveness(link: Link): void;
}

/**
 * After how many election timeouts without an acknowledgement a session ends. `FORMAT.md` specifies the
 * value, which is empirical.
 */
const sessionTimeouts = 5;

/**
 * The link to one other host. It sets up *sessions*, one after another, in which the two hosts exchange
 * *bundles*: numbered frames that carry the traffic of all groups. It is also the failure detector for that
 * host.
 *
 * Sessions begin with a handshake of random nonces, like that of TCP with its initial sequence numbers. A
 * session begins when a bundle repeats the nonce that this host has drawn for the next one. This nonce was
 * drawn after the last session began, so no delayed bundle of an earlier run can begin one.
 *
 * The other host is *alive* while it acknowledges new bundles, so a link that works in only one direction is
 * dead for both sides. Keepalives, called *pulses*, go out four times in an election timeout. Idle groups
 * rely on them in place of their own heartbeats. Silence is counted in ticks, and not by the clock, so that a
 * process that was paused reads what has arrived before it declares a host dead.
 */
export class Link {
  readonly peer: NodeId;
  readonly #deps: LinkDeps;
  #session: Session | undefined;
  /** This host's nonce for the next session. */
  #next: number;
  #isAlive = false;
  #silentTicks: Ticks = 0;
  /** The ticks since the last keepalive. */
  #unpulsedTicks: Ticks = 0;

  constructor(peer: NodeId, deps: LinkDeps) {
    this.peer = peer;
    this.#deps = deps;
    this.#next = newNumber(deps.random);
  }

  /** The current session, if there is one. */
  get session(): Session | undefined {
    return this.#session;
  }

  /** Whether the other host has answered within an election timeout, in a session that has not ended. */
  get isAlive(): boolean {
    return this.#isAlive;
  }

  /** Asks for a session, unless there is one. */
  greet(): void {
    if (this.#session === undefined) this.#offer(0);
  }

  onTicks(count: Ticks): void {
    const { electionTimeoutTicks: timeout } = this.#deps;
    this.#silentTicks += count;
    this.#unpulsedTicks += count;
    if (this.#silentTicks > sessionTimeouts * timeout) this.end("its host does not answer");
    else if (this.#silentTicks > timeout) this.#setAlive(false);
    // An overdue acknowledgement may have been lost, and the host would soon count as dead. So a keepalive is
    // then sent at each tick.
    const pulseTicks = Math.floor(timeout / 4);
    if (this.#unpulsedTicks < pulseTicks && this.#silentTicks <= pulseTicks + 1) return;
    this.#unpulsedTicks = 0;
    this.#session?.pulse();
    this.greet();
  }

  /** Takes the payload of a `groups` frame. One that is malformed ends the session. */
  onFrame(payload: Uint8Array): void {
    try {
      this.#onBundle(decodeBundle(payload), payload.length);
    } catch (error) {
      this.end(expected(error).message);
    }
  }

  /** Ends the session, if there is one. */
  end(reason: string): void {
    this.#endSession(reason);
    this.#setAlive(false);
  }

  #onBundle(bundle: Bundle, bytes: number): void {
    const { from, to } = bundle;
    if (to === this.#next) this.#begin(from);
    const session = this.#session;
    if (from !== session?.other) {
      if (to === 0) this.#offer(from);
      return;
    }
    if (to !== session.own) return;
    session.receive(bundle, bytes);
    if (session !== this.#session || !session.takeAnswered()) return;
    this.#silentTicks = 0;
    this.#setAlive(true);
  }

  #begin(other: number): void {
    this.#endSession("its host has connected anew");
    assert(this.#session === undefined, "a link has one session at a time");
    const session = new Session(this.peer, this.#next, other, this.#deps);
    this.#session = session;
    this.#next = newNumber(this.#deps.random);
    this.#silentTicks = 0;
    session.pulse();
    this.#deps.onBegun(session);
    this.#setAlive(true);
  }

  #endSession(reason: string): void {
    const session = this.#session;
    if (session === undefined) return;
    this.#session = undefined;
    session.end();
    this.#deps.onEnded(session, reason);
  }

  /** Sends this host's next nonce, in answer to the other host's nonce `to`, or with 0 to ask for a session. */
  #offer(to: number): void {
    const head = { from: this.#next, to, number: 0, echo: 0, cardsEcho: 0 };
    this.#deps.network.send(this.peer, frameBundle(head, [], undefined, this.#deps.memory));
  }

  #setAlive(isAlive: boolean): void {
    if (isAlive === this.#isAlive) return;
    this.#isAlive = isAlive;
    this.#deps.onLiveness(this);
  }
}

/** Draws a nonce: a uniform integer in `[1, 2^52]`. */
function newNumber(random: Random): number {
  return 1 + random.uint32() * 2 ** 20 + (random.uint32() >>> 12);
}
