import { isJoint, type Message, type NodeId, none, type Term } from "@quorate/core";
import type { CoreOf } from "../api/core.ts";
import type { ComponentsWith } from "../base/components.ts";
import type { Timer } from "../api/ports.ts";

type UsedComponents = ComponentsWith<"disk" | "leadership", CoreOf<"leadership">>;

/**
 * The least wait before the first campaign, in milliseconds, so that the other followers have noticed too. The
 * value is empirical. `fast-failover.test.ts` fails with four times this value.
 */
const firstWaitMs = 10;

/** The time between the end of a leader and the next one. */
interface LeaderlessPeriod {
  /** Whom the core still takes for the leader: nobody, or with leases the one that is gone. */
  readonly leader: NodeId;
  /** From when on this node may campaign. */
  readonly sinceMs: number;
  /** The term when this node last considered to campaign. */
  term: Term;
  /** The next wait is at least this long, and less than twice as long. */
  waitMs: number;
  timer: Timer;
}

/**
 * Starts an election as soon as the leader's process has ended, rather than after an election timeout. The
 * failure detector is the kernel of the leader's machine, which closes the connections of a process that has
 * ended, and refuses new ones. `LeaderMonitor` reports a machine that does not answer at all.
 *
 * Such a report may be wrong, or hold only for this node. So this node only does what Raft allows at any time:
 * it forgets the leader, and campaigns, beginning with a pre-vote (thesis §9.6). Only nodes that have lost the
 * leader themselves grant a pre-vote, and a live leader's next heartbeat ends the campaign. With `leaseReads`,
 * this node first waits until the leader's lease has run out.
 *
 * All followers notice at about the same time. Random waits spread their campaigns, as they do after an
 * election timeout, and a node that has granted a pre-vote to another waits once more. The waits double every
 * time (exponential backoff), until election timers take over.
 *
 * A wrong report costs little:
 *
 * - If a firewall refuses one follower, nothing follows while the leader's own connection to that follower is
 *   open. Otherwise the follower asks in vain until the next heartbeat.
 * - If the leader's own proxy stops, or the leader restarts at once, there is one election, which the group
 *   needs anyway.
 * - If a proxy accepts connections for a process that has ended, the election timeout decides.
 * - If the leader's machine pauses for more than 0.6 election timeouts, the leader is replaced, and follows
 *   when it is back.
 */
export class FastFailover {
  readonly #components: UsedComponents;
  #isEnabled: boolean;
  readonly #timeoutMs: number;
  /** For how long after the end of a leader nobody may vote. */
  readonly #leaseMs: number;
  #leaderless: LeaderlessPeriod | undefined;

  constructor(components: UsedComponents) {
    const { options } = components;
    this.#components = components;
    this.#isEnabled = options.earlyElections;
    this.#timeoutMs = options.electionTimeoutMs;
    this.#leaseMs = options.leaseReads ? this.#timeoutMs : 0;
  }

  /** The process of `peer` has ended, as far as the network can tell. */
  onPeerGone(peer: NodeId): void {
    const { node, options } = this.#components;
    if (!this.#giveUp(peer) || this.#leaseMs > 0) return;
    const hasOneRival = node.confState.voters.length <= 3 && !isJoint(node.confState);
    // Two nodes cannot split the vote, since one gives way in the pre-vote, so they need no random wait.
    // Replicas on a host of many groups, which have `liveness`, still wait, or the same host would win that tie
    // in hundreds of groups.
    if (hasOneRival && options.liveness === undefined) this.#campaign();
  }

  /** The machine of `leader` does not answer. It may only have paused, so this node always waits a moment. */
  onLeaderSilent(leader: NodeId): void {
    this.#giveUp(leader);
  }

  /** Begins the time without a leader. Returns false if `peer` does not lead, or was given up before. */
  #giveUp(peer: NodeId): boolean {
    const { node } = this.#components;
    if (!this.#isEnabled || node.leader !== peer || this.#leaderless?.leader === peer) return false;
    this.#stop();
    // A leader may count on its leases until they have run out, and nobody may vote before.
    if (this.#leaseMs === 0) node.forgetLeader();
    const { leader, term } = node;
    const waitMs = Math.min(firstWaitMs, this.#timeoutMs / 4);
    const sinceMs = this.#components.clock.now() + this.#leaseMs;
    this.#leaderless = { leader, sinceMs, term, waitMs, timer: this.#wait(this.#leaseMs, waitMs) };
    this.#components.loop.wake();
    return true;
  }

  onSent(messages: readonly Message[]): void {
    const leaderless = this.#leaderless;
    if (leaderless === undefined || !messages.some(grantsPreVote)) return;
    leaderless.timer.cancel();
    const doubledMs = 2 * Math.max(leaderless.waitMs, this.#tookMs(leaderless));
    leaderless.waitMs = Math.min(doubledMs, this.#timeoutMs);
    leaderless.timer = this.#wait(0, leaderless.waitMs);
  }

  /** Does nothing more from now on. */
  close(): void {
    this.#isEnabled = false;
    this.#stop();
  }

  /** Leaves the rest to the election timer. */
  #stop(): void {
    this.#leaderless?.timer.cancel();
    this.#leaderless = undefined;
  }

  /** The time so far. An election that begins slowly, as among hundreds on a host, also ends slowly. */
  #tookMs({ sinceMs }: LeaderlessPeriod): number {
    return this.#components.clock.now() - sinceMs;
  }

  #wait(leastMs: number, waitMs: number): Timer {
    const { options, loop } = this.#components;
    const delayMs = leastMs + waitMs * (1 + options.random.uint32() / 2 ** 32);
    return loop.after(delayMs, () => this.#onTimer());
  }

  /** Campaigns, unless the disk could not store a vote. */
  #campaign(): void {
    const { node, leadership, disk, loop } = this.#components;
    if (leadership.own.isFrozen || disk.guard.isAtRest) return;
    node.campaign();
    loop.wake();
  }

  #onTimer(): void {
    const leaderless = this.#leaderless;
    if (leaderless === undefined) return;
    const { node } = this.#components;
    const isLed = node.leader !== none && node.leader !== leaderless.leader;
    leaderless.waitMs *= 2;
    if (isLed || leaderless.waitMs >= this.#timeoutMs) {
      this.#stop();
      return;
    }
    if (node.term !== leaderless.term) {
      // A node has won a pre-vote, and its election waits for disks. A new campaign would only cut it short.
      const leastMs = Math.max(this.#timeoutMs / 4, 2 * this.#tookMs(leaderless));
      leaderless.term = node.term;
      leaderless.waitMs = Math.max(leaderless.waitMs, leastMs);
    } else this.#campaign();
    leaderless.timer = this.#wait(0, leaderless.waitMs);
  }
}

/** Whether `message` grants a pre-vote. */
export function grantsPreVote(message: Message): boolean {
  return message.kind === "pre-vote-response" && message.granted;
}
