import type { NodeId } from "@quorate/core";
import type { Timer } from "../api/ports.ts";
import { spareVoters } from "../base/majority.ts";
import type { ComponentsWith } from "../base/components.ts";
import { smallFrameBytesMax } from "../network/overtaking.ts";
import { fastLinkMsMax } from "../queues/command-window.ts";

/** The time between two looks at the links, in milliseconds. Their receipts do not wake the replica. */
const pollMs = 10;

/**
 * Finds out whether a leader's links carry the beginning of a burst at once. That shows long before slow syncs
 * let the first command end, and tells the window that the links are not what limits it.
 */
export class BandwidthTest {
  readonly #components: ComponentsWith<"network">;
  #timer: Timer | undefined;

  constructor(components: ComponentsWith<"network">) {
    this.#components = components;
  }

  /** The window has just become full. If the links pass the trial, calls `onFastLinks` and wakes the replica. */
  begin(onFastLinks: () => void): void {
    this.stop();
    this.#poll(onFastLinks, this.#components.clock.now() + fastLinkMsMax);
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #poll(onFastLinks: () => void, endsAt: number): void {
    const { clock, loop } = this.#components;
    this.#timer = loop.after(pollMs, () => {
      if (clock.now() > endsAt) return;
      if (!this.#hasSentAll()) return this.#poll(onFastLinks, endsAt);
      onFastLinks();
      loop.wake();
    });
  }

  /** Whether the whole log has left for a majority. */
  #hasSentAll(): boolean {
    const { node, network, options } = this.#components;
    const { confState, progress, last } = node.status();
    const hasLeftFor = (id: NodeId): boolean =>
      network.contacts.isConnected(id) &&
      options.network.queuedBytes(id) <= smallFrameBytesMax &&
      progress.some((one) => one.id === id && one.nextIndex > last.index);
    return spareVoters(confState, (id) => id === node.id || hasLeftFor(id)) >= 0;
  }
}
