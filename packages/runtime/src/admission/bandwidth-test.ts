import type { NodeId } from "@quorate/core";
import type { Timer } from "../api/ports.ts";
import { spareVoters } from "../base/majority.ts";
import type { ComponentsWith } from "../base/components.ts";
import { smallFrameBytesMax } from "../network/overtaking.ts";
import { fastLinkMsMax } from "../queues/command-window.ts";

/**
 * The time between two polls of the links, in milliseconds. Polling is needed, since the peers' confirmations of
 * bytes do not wake the replica.
 */
const pollMs = 10;

/**
 * Finds out whether a leader's links are fast, when a first burst of commands has filled the initial congestion
 * window. The window learns the capacity only from commands that complete, and slow syncs may delay the first of
 * those for longer than the rest of the burst can wait. That the links are not the bottleneck shows much sooner.
 *
 * The test sends nothing of its own. It passes if the send queues to a majority drain within `fastLinkMsMax`, and
 * the window then admits a larger part of the burst. If it fails, nothing changes.
 */
export class BandwidthTest {
  readonly #components: ComponentsWith<"network">;
  #timer: Timer | undefined;

  constructor(components: ComponentsWith<"network">) {
    this.#components = components;
  }

  /** The window has just become full. If the links pass the test, calls `onFastLinks` and wakes the replica. */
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
