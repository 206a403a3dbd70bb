import type { NodeId } from "@quorate/core";
import type { FrameNetwork } from "../../../../src/whole/ports/frame-network.ts";
import type { Link } from "../../../../src/whole/ports/network-deps.ts";
import {
  type Life,
  type Microseconds,
  type Timeline,
  usPerMs,
} from "../../../../src/whole/ports/timeline.ts";

/** Why a request has no answer: nothing listens at the address, or nothing came back in time. */
type Miss = "refused" | "silent";

/** Where a request goes, and how long it waits: in all, and for a computer that is out of reach. */
interface Call {
  readonly address: string;
  readonly timeoutMs: number;
  readonly connectMs: number;
}

/**
 * Gives each computer of a network an address, and carries single requests between their processes.
 * A computer without a listener refuses connections, unless it has fallen silent.
 */
export class Addresses<Listener extends { readonly life: Life }> {
  /** How long a packet travels. */
  readonly delayUs: Microseconds;
  readonly #timeline: Timeline;
  readonly #network: FrameNetwork;
  readonly #computers = new Map<string, NodeId>();
  readonly #listeners = new Map<NodeId, Listener | "silent">();

  constructor(timeline: Timeline, network: FrameNetwork, delayUs: Microseconds) {
    this.#timeline = timeline;
    this.#network = network;
    this.delayUs = delayUs;
  }

  /** The id of the computer at `address`. New addresses get the ids from 1 on, in order. */
  computerAt(address: string): NodeId {
    return this.#computers.getOrInsert(address, this.#computers.size + 1);
  }

  listen(listener: Listener): void {
    this.#listeners.set(listener.life.node, listener);
  }

  /** Removes the listener of a computer, which from then on refuses connections or ignores them. */
  unlisten(computer: NodeId, miss: Miss): void {
    if (miss === "silent") this.#listeners.set(computer, miss);
    else this.#listeners.delete(computer);
  }

  /** Whether an attempt to connect over `link` is refused, which shows that no process listens. */
  refuses(link: Link): boolean {
    return this.#network.isWhole(link) && !this.#listeners.has(link.to);
  }

  /** Connects to `address`, and lets whoever listens there `serve` one request. Calls `done` once. */
  exchange<Reply>(
    from: Life,
    { address, timeoutMs, connectMs }: Call,
    serve: (listener: Listener, reply: (reply: Reply) => void) => void,
    done: (outcome: Reply | Miss) => void,
  ): void {
    const timeline = this.#timeline;
    const link = { from: from.node, to: this.computerAt(address) };
    const listener = this.#network.isWhole(link) ? this.#listeners.get(link.to) : "silent";
    // The deadline has a life of its own, so that it is no event once the request has ended.
    const waiting: Life = { node: from.node, isAlive: true, isPaused: false };
    const finish = (outcome: Reply | Miss): void => {
      if (!waiting.isAlive) return;
      waiting.isAlive = false;
      done(outcome);
    };
    const giveUp = (): void => timeline.reach(from, "link", () => finish("silent"));
    const waitMs = listener === "silent" ? Math.min(timeoutMs, connectMs) : timeoutMs;
    timeline.add(Math.ceil(waitMs * usPerMs), "link", giveUp, waiting);
    if (listener === "silent") return;
    if (listener === undefined) {
      timeline.add(2 * this.delayUs, "link", () => finish("refused"), from);
      return;
    }
    const reply = (given: Reply): void => {
      if (!listener.life.isAlive || !this.#network.isWhole(link)) return;
      timeline.add(this.delayUs, "link", () => finish(given), from);
    };
    // Two round trips come first: those of TCP and of TLS.
    timeline.add(5 * this.delayUs, "link", () => serve(listener, reply), listener.life);
  }
}
