import { type Life, type Timeline, usPerMs } from "../../ports/timeline.ts";

/** A process at an address. */
export interface Station {
  readonly address: string;
  readonly life: Life;
}

/** Why an exchange has no answer: nothing listens there, or nothing came back in time. */
export type Miss = "refused" | "silent";

/** Where an exchange goes, and how long it waits: in all, and for a machine that is out of reach. */
interface Call {
  readonly address: string;
  readonly timeoutMs: number;
  readonly connectMs?: number;
}

/**
 * The network between addresses. An address passes from one process to the next. Without one it refuses
 * connections, unless its machine is gone too.
 */
export class Wires<Listener extends Station> {
  /** How long a packet travels, in microseconds. */
  readonly delayUs: number;
  readonly timeline: Timeline;
  readonly #listeners = new Map<string, Listener>();
  readonly #dark = new Set<string>();
  #apart: ReadonlySet<string> = new Set();

  constructor(timeline: Timeline, delayUs: number) {
    this.timeline = timeline;
    this.delayUs = delayUs;
  }

  listen(listener: Listener): void {
    this.#listeners.set(listener.address, listener);
    this.#dark.delete(listener.address);
  }

  unlisten(listener: Listener, isMachineGone: boolean): void {
    if (this.#listeners.get(listener.address) !== listener) return;
    this.#listeners.delete(listener.address);
    if (isMachineGone) this.#dark.add(listener.address);
  }

  /** Cuts these addresses off from all others, in place of those that were. */
  split(addresses: readonly string[]): void {
    this.#apart = new Set(addresses);
  }

  /** Whether packets of `from` arrive at a machine at `address`. */
  reaches(from: Station, address: string): boolean {
    return !this.#dark.has(address) && this.#apart.has(from.address) === this.#apart.has(address);
  }

  /** Lets `act` happen at `to` once a packet has arrived, unless the way is cut. */
  carry(from: Station, to: Station, act: () => void): void {
    if (this.reaches(from, to.address)) this.timeline.add(this.delayUs, "link", act, to.life);
  }

  /** Connects to `address`, and lets whoever listens there `serve` one request. Calls `done` once. */
  exchange<Reply>(
    from: Station,
    { address, timeoutMs, connectMs = timeoutMs }: Call,
    serve: (listener: Listener, reply: (reply: Reply) => void) => void,
    done: (outcome: Reply | Miss) => void,
  ): void {
    const { timeline } = this;
    // With a life of its own, a deadline that was met is no event.
    const waiting: Life = { node: from.life.node, isAlive: true, isPaused: false };
    const finish = (outcome: Reply | Miss): void => {
      if (!waiting.isAlive) return;
      waiting.isAlive = false;
      done(outcome);
    };
    const giveUp = (): void => timeline.reach(from.life, "link", () => finish("silent"));
    const isReached = this.reaches(from, address);
    const waitMs = isReached ? timeoutMs : Math.min(timeoutMs, connectMs);
    timeline.add(Math.ceil(waitMs * usPerMs), "link", giveUp, waiting);
    if (!isReached) return;
    const listener = this.#listeners.get(address);
    if (listener === undefined) {
      timeline.add(2 * this.delayUs, "link", () => finish("refused"), from.life);
      return;
    }
    const reply = (given: Reply): void => {
      if (listener.life.isAlive) this.carry(listener, from, () => finish(given));
    };
    // Two round trips come first: those of TCP and of TLS.
    timeline.add(5 * this.delayUs, "link", () => serve(listener, reply), listener.life);
  }
}
