import type { NodeId } from "@quorate/core";
import { confirmMs, LinkProbe, probeBytesMin } from "@quorate/runtime";
import { type Life, type Timeline, usPerMs } from "./timeline.ts";

/** Longer than any run: a network that loses large packets goes on to do so. */
const retryMs = 1e9;

/**
 * The connections of one process on routes that lose large packets, each with the `LinkProbe` that decides
 * about it in production. A new connection begins with a probe, which gets lost, and nothing that follows
 * arrives. Once this is noticed, the next connection carries small packets, and everything arrives.
 */
export class MtuBlackHoles {
  readonly #timeline: Timeline;
  readonly #life: Life;
  readonly #deadMs: number;
  readonly #linkProbes = new Map<NodeId, LinkProbe>();

  constructor(timeline: Timeline, life: Life, deadMs: number) {
    this.#timeline = timeline;
    this.#life = life;
    this.#deadMs = deadMs;
  }

  /** Whether only small packets seem to reach `peer`. */
  isNarrow(peer: NodeId): boolean {
    return this.#linkProbes.get(peer)?.isNarrow ?? false;
  }

  /**
   * A connection to `peer` was made. Returns whether what is sent on it arrives. If not, it is checked as
   * long as `isOpen`, and `giveUp` is called when it is to be replaced.
   */
  begin(peer: Life, isOpen: () => boolean, giveUp: (reason: string) => void): boolean {
    const linkProbe = this.#linkProbes.get(peer.node) ?? new LinkProbe(this.#deadMs, retryMs);
    this.#linkProbes.set(peer.node, linkProbe);
    linkProbe.begin(this.#nowMs, 0);
    if (linkProbe.isNarrow) return true;
    const checkLater = (): void => {
      this.#timeline.add(confirmMs * usPerMs, "link", check, this.#life);
    };
    const check = (): void => {
      if (!isOpen()) return;
      if (!peer.isPaused) linkProbe.heard();
      const health = linkProbe.check({ sentBytes: probeBytesMin, arrivedBytes: 0 }, this.#nowMs);
      if (health === "works") checkLater();
      else giveUp(health);
    };
    checkLater();
    return false;
  }

  get #nowMs(): number {
    return this.#timeline.now / usPerMs;
  }
}
