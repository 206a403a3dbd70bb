import { TcpNetwork } from "quorate";
import { observe } from "./observe.ts";

/**
 * Counts the frames that the replicas of this process send to others, without those that connections send by
 * themselves, when they are opened and four times a second.
 */
export class FrameMeter {
  /** How many frames have been sent. */
  frames = 0;
  readonly #restore: () => void;

  /** Starts to count. */
  constructor() {
    this.#restore = observe(TcpNetwork.prototype, "send", ({ result }) => {
      if (result === true) this.frames += 1;
    });
  }

  /** Stops counting, and restores the original functions. */
  stop(): void {
    this.#restore();
  }
}
