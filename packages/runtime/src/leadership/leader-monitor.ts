import { type NodeId, none, type Ticks } from "@quorate/core";
import { leaderStride } from "../time/idle.ts";
import type { ComponentsWith } from "../base/components.ts";

type UsedComponents = ComponentsWith<"leadership">;

/**
 * A follower's failure detector, which finds out whether a silent leader is busy or gone.
 *
 * A process that collects garbage or computes for half a second is still there, and so is its machine, whose
 * kernel accepts connections meanwhile. Only a machine that has vanished answers nothing at all. So after three
 * tenths of an election timeout without a message, this node tries to connect to the leader
 * (`network.answers`), and allows as much time again for that. Where heartbeats may be further apart, it waits
 * that much longer, and allows that much less. The share of three tenths is empirical.
 *
 * If the machine does not answer, `FastFailover` starts an early election. That begins with a pre-vote, so one
 * follower's wrong suspicion deposes nobody.
 */
export class LeaderMonitor {
  readonly #components: UsedComponents;
  /** For how long a leader may be silent before this node tries to connect to it. */
  readonly #timeoutTicks: Ticks;
  readonly #answerMs: number;
  #leader: NodeId = none;
  #silentTicks: Ticks = 0;
  #isAsking = false;

  constructor(components: UsedComponents) {
    const { options } = components;
    const { earlyElections, leaseReads, tickMs, electionTimeoutTicks } = options;
    const ticks = Math.ceil(0.3 * electionTimeoutTicks);
    // In a group that forms itself, a leader may take several ticks at once, so its heartbeats are further
    // apart.
    const extraTicks = options.instance === undefined ? 0 : leaderStride(options) - 1;
    this.#components = components;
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
    const { id, leader } = this.#components.node;
    if (leader !== this.#leader) {
      this.#leader = leader;
      this.#silentTicks = 0;
    }
    if (leader === none || leader === id || this.#isSilenceUsual()) return;
    this.#silentTicks += count;
    if (this.#silentTicks >= this.#timeoutTicks && !this.#isAsking) void this.#ask(leader);
  }

  /** Whether a healthy leader sends this node only a few of its heartbeats. */
  #isSilenceUsual(): boolean {
    const { options, node } = this.#components;
    return options.instance !== undefined && node.confState.learners.includes(node.id);
  }

  async #ask(leader: NodeId): Promise<void> {
    this.#isAsking = true;
    const isThere = await this.#components.options.network.answers(leader, this.#answerMs);
    this.#isAsking = false;
    if (leader !== this.#leader || this.#silentTicks < this.#timeoutTicks) return;
    // If it is only busy, there is no reason to ask again at once.
    if (isThere) this.#silentTicks = 0;
    else {
      this.#components.loop.resume(() =>
        this.#components.leadership.failover.onLeaderSilent(leader),
      );
    }
  }
}
