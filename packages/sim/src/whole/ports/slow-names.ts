import type { NodeId } from "@quorate/core";
import { Names } from "@quorate/runtime";
import { type Life, type Microseconds, type Timeline, usPerMs } from "./timeline.ts";

/**
 * Looks up the names of peers for one process, as in production. Each answer takes no time, or longer than an
 * attempt to connect may: then it must not be lost with the attempt.
 */
export class SlowNames {
  readonly #timeline: Timeline;
  readonly #life: Life;
  readonly #lookupUs: Microseconds;
  readonly #names: Names<void>;
  readonly #dialing = new Set<NodeId>();

  constructor(timeline: Timeline, life: Life, lookupUs: Microseconds) {
    this.#timeline = timeline;
    this.#life = life;
    this.#lookupUs = lookupUs;
    const clock = {
      setTimer: (ms: number, callback: () => void) => {
        let isCancelled = false;
        this.#later(ms * usPerMs, () => {
          if (!isCancelled) callback();
        });
        return { cancel: () => void (isCancelled = true) };
      },
    };
    this.#names = new Names(clock, () => {
      return new Promise((resolve) => this.#later(lookupUs, resolve));
    });
  }

  /** Calls `connect` once the address of `peer` is known. `gaveUp` is called for each attempt in vain. */
  dial(peer: NodeId, connect: () => void, gaveUp: () => void): void {
    if (this.#lookupUs === 0) {
      connect();
      return;
    }
    if (this.#dialing.has(peer)) return;
    this.#dialing.add(peer);
    let isOver = false;
    const end = (next: () => void) => () => {
      if (isOver) return;
      isOver = true;
      this.#dialing.delete(peer);
      next();
    };
    const again = (): void => {
      gaveUp();
      this.dial(peer, connect, gaveUp);
    };
    this.#later(Math.ceil(this.#lookupUs * 0.6), end(again));
    void this.#names.find(String(peer)).then(end(connect));
  }

  #later(us: Microseconds, act: () => void): void {
    this.#timeline.add(us, "link", act, this.#life);
  }
}
