import { type NodeId, none } from "@quorate/core";
import type { Clock } from "../api/ports.ts";

/** How long to wait for a former leader that has fallen silent, in milliseconds. */
const silenceMsMax = 500;

/**
 * Keeps the commands of a follower in order while the leadership moves. The former leader sends back those
 * that reach it too late. So none is sent again, and no later one is sent, until all have been answered.
 */
export class Returns {
  readonly #clock: Clock;
  #leader: NodeId = none;
  #endsAt: number | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get areAwaited(): boolean {
    return this.#endsAt !== undefined;
  }

  onForwarded(leader: NodeId): void {
    this.#leader = leader;
  }

  /** A command was sent back. */
  onReturned(): void {
    this.#endsAt = this.#clock.now() + silenceMsMax;
  }

  /** Commands are held behind forwarded ones, and `leader` leads now. */
  onHeld(leader: NodeId): void {
    if (leader !== this.#leader) this.onReturned();
    this.#leader = leader;
  }

  /** Ends the wait if no answer is due, or none has come for too long. */
  review(awaitsAnswer: boolean): void {
    if (this.#endsAt === undefined) return;
    if (!awaitsAnswer || this.#clock.now() >= this.#endsAt) this.#endsAt = undefined;
  }
}
