import { type NodeId, none, type RaftNode, type Ticks } from "@quorate/core";
import type { Network } from "../api/ports.ts";
import type { FastFailoverOptions } from "./fast-failover.ts";

/** What a leader monitor works with. */
export interface LeaderMonitorDeps {
  readonly node: Pick<RaftNode, "id" | "leader">;
  readonly network: Required<Pick<Network, "answers">>;
  /** How many ticks a healthy leader may take at once, which puts its heartbeats further apart. */
  readonly leaderStride?: Ticks;
  /** Whether a leader that is well sends this node only a few of its heartbeats. */
  isSilenceUsual?(): boolean;
  /** The machine of `leader` does not answer. */
  onGone(leader: NodeId): void;
  /** Runs what was waited for, as a separate event. */
  resume(work: () => void): void;
}

/**
 * Finds out whether a leader that has fallen silent is busy or gone.
 *
 * A process that collects garbage or computes for half a second is still there, and so is its machine, whose
 * kernel accepts connections meanwhile. Only a machine that has vanished answers nothing at all. So after
 * three tenths of an election timeout without a word, this node asks the network, and gives it as much time
 * again. Where heartbeats may be further apart, it waits that much longer, and gives the network that
 * much less.
 */
export class LeaderMonitor {
  readonly #deps: LeaderMonitorDeps;
  /** For how long a leader may be silent before this node asks. */
  readonly #timeoutTicks: Ticks;
  readonly #answerMs: number;
  #leader: NodeId = none;
  #silentTicks: Ticks = 0;
  #isAsking = false;

  constructor(options: FastFailoverOptions, deps: LeaderMonitorDeps) {
    const { earlyElections, leaseReads, tickMs, electionTimeoutTicks } = options;
    const ticks = Math.ceil(0.3 * electionTimeoutTicks);
    const extraTicks = (deps.leaderStride ?? 1) - 1;
    this.#deps = deps;
    // With leases, nobody may vote for an election timeout, and by then the election timer fires anyway.
    const isUseful = earlyElections && !leaseReads;
    this.#timeoutTicks = isUseful ? ticks + extraTicks : Number.POSITIVE_INFINITY;
    this.#answerMs = (ticks - extraTicks) * tickMs;
  }

  /** Something has arrived from `peer`. */
  onHeard(peer: NodeId): void {
    if (peer === this.#leader) this.#silentTicks = 0;
  }

  onTicks(count: Ticks): void {
    const { id, leader } = this.#deps.node;
    if (leader !== this.#leader) {
      this.#leader = leader;
      this.#silentTicks = 0;
    }
    if (leader === none || leader === id || this.#deps.isSilenceUsual?.() === true) return;
    this.#silentTicks += count;
    if (this.#silentTicks >= this.#timeoutTicks && !this.#isAsking) void this.#ask(leader);
  }

  async #ask(leader: NodeId): Promise<void> {
    this.#isAsking = true;
    const isThere = await this.#deps.network.answers(leader, this.#answerMs);
    this.#isAsking = false;
    if (leader !== this.#leader || this.#silentTicks < this.#timeoutTicks) return;
    // If it is only busy, there is no reason to ask again at once.
    if (isThere) this.#silentTicks = 0;
    else this.#deps.resume(() => this.#deps.onGone(leader));
  }
}
