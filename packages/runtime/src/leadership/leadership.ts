import {
  type LogIndex,
  type NodeId,
  none,
  RaftError,
  type RaftNode,
  type Term,
  type Ticks,
} from "@quorate/core";
import type { LeadershipEnd } from "../api/status.ts";
import { DiskMonitor } from "../disk/monitor.ts";
import type { ApplyMonitor } from "./apply-monitor.ts";
import { LeadershipPriority, type Preferences } from "./priority.ts";
import { EventLoopMonitor } from "./event-loop-monitor.ts";
import type { Clock } from "../api/ports.ts";

/** What leadership works with. */
export interface LeadershipDeps extends Preferences {
  readonly node: RaftNode;
  readonly clock: Clock;
  /** Whether many groups share the event loop. If it lags, a transfer of each would only add to that. */
  readonly sharesLoop?: boolean;
  /** Names a successor if the state machine of this leader is stalled or too slow. */
  readonly applyMonitor?: ApplyMonitor;
  /** The core has new work. */
  wake(): void;
  /** Runs `work`, which a timer delayed, as a separate event. */
  resume(work: () => void): void;
}

/** How time is counted. */
export interface LeadershipTiming {
  readonly tickMs: number;
  readonly electionTimeoutTicks: Ticks;
  /** Whether the only voter skips its first election timeout. */
  readonly leadsAlone?: boolean;
  /** Whether this node campaigns at each new connection, until it has known a leader. */
  readonly leadsFirst?: boolean;
}

/** How many election timeouts a write may take before the disk counts as stuck. */
const stuckTimeouts = 4;

/** The event loop lags if it is late three times within this many election timeouts. */
const lagTimeouts = 30;

/** Receives the new leader, or the reason why nobody took over. Called once. */
export type TransferReply = (result: NodeId | RaftError) => void;

/** A leadership transfer in progress. */
interface Transfer {
  readonly term: Term;
  readonly target: NodeId;
  readonly replies: Set<TransferReply>;
  /** Whether to stop being leader even if nobody takes over. */
  stepsDown: boolean;
}

/**
 * Gives up leadership, for any of these reasons: somebody asked for it, a member has a higher priority, the
 * replica is being closed, or the leader does not work well.
 *
 *     leads ──transfer──► transferring ──another leads a newer term──► done
 *       ▲ └── nobody can take over ─────────────┐      │
 *       │                                       ▼      ▼ the core gives up after an election timeout
 *       └──────────────── if it may lead on ── given up ── if it should not ──► steps down
 *
 * Only this class calls the core's `transferLeadership` and `stepDown`. A transfer belongs to one term: once
 * the term is over, the transfer has no further effect, whoever leads.
 */
export class Leadership {
  readonly #deps: LeadershipDeps;
  readonly #priority: LeadershipPriority;
  readonly #diskMonitor: DiskMonitor;
  readonly #eventLoopMonitor: EventLoopMonitor;
  #transfer: Transfer | undefined;
  /** The latest term in which a transfer was started. */
  #transferTerm: Term = none;
  /** The latest term in which this node was seen to lead. */
  #ledTerm: Term = none;
  /** Why it gives up the leadership of a term. */
  #reason: { readonly term: Term; readonly end: LeadershipEnd } | undefined;
  #lastEnd: LeadershipEnd | undefined;
  /** The voters that have not taken over from this leader when they were asked to. */
  #declined: readonly NodeId[] = [];
  #mayLeadAlone: boolean;
  #firstCampaign: "due" | "waits" | "over";

  constructor(
    { tickMs, electionTimeoutTicks, leadsAlone = false, leadsFirst = false }: LeadershipTiming,
    deps: LeadershipDeps,
  ) {
    const timeoutMs = electionTimeoutTicks * tickMs;
    this.#deps = deps;
    this.#mayLeadAlone = leadsAlone;
    this.#firstCampaign = leadsFirst ? "waits" : "over";
    this.#priority = new LeadershipPriority(electionTimeoutTicks, deps);
    this.#diskMonitor = new DiskMonitor(stuckTimeouts * electionTimeoutTicks);
    // After a heartbeat that arrived in time, followers wait no longer than this for the next.
    this.#eventLoopMonitor = new EventLoopMonitor(
      deps.clock,
      timeoutMs - tickMs,
      lagTimeouts * timeoutMs,
    );
  }

  /**
   * Whether the core must receive no ticks: a node with a stuck disk could not win an election, and would
   * only disturb the others.
   */
  get isFrozen(): boolean {
    return this.#diskMonitor.isStuck && this.#deps.node.role !== "leader";
  }

  /** Whether this leader is handing over, and the core refuses commands. */
  get isTransferring(): boolean {
    return this.#transfer !== undefined && this.#deps.node.status().transferTarget !== none;
  }

  /** The state of the disk. */
  get disk(): Pick<DiskMonitor, "writingTicks" | "isStuck"> {
    return this.#diskMonitor;
  }

  /**
   * Whether this leader has started a transfer in its current term, successful or not: the request to
   * campaign may still be on its way.
   */
  get hasTransferred(): boolean {
    return this.#transferTerm === this.#deps.node.term;
  }

  /**
   * Whether it waits for a transfer or for the disk, or for the time to make way for a voter that is there.
   */
  isBusy(isAway: (id: NodeId) => boolean): boolean {
    if (this.#transfer !== undefined || this.#diskMonitor.writingTicks > 0) return true;
    const deps = this.#deps;
    const { id: own, role, confState } = deps.node;
    if (role !== "leader") return false;
    return confState.voters.some((id) => deps.priorityOf(id) > deps.priorityOf(own) && !isAway(id));
  }

  /** Campaigns if no leader is worth waiting for. */
  leadEarly(): void {
    if (this.#mayLeadAlone) this.#leadIfAlone();
    if (this.#firstCampaign === "over") return;
    const { node } = this.#deps;
    if (node.leader !== none || node.role === "candidate") this.#firstCampaign = "over";
    if (this.#firstCampaign !== "due") return;
    node.campaign();
    // It may have changes of members to apply first.
    if (node.role !== "follower") this.#firstCampaign = "waits";
  }

  /** A connection to a peer was made. */
  onConnected(): void {
    if (this.#firstCampaign === "over") return;
    this.#firstCampaign = "due";
    this.#deps.wake();
  }

  #leadIfAlone(): void {
    const { node } = this.#deps;
    const { role, voters } = node.status();
    const isAlone = role === "follower" && voters.length === 1 && voters[0] === node.id;
    if (isAlone) node.campaign();
    // It stays a follower until it has applied the changes of members in its log.
    this.#mayLeadAlone = isAlone && node.role === "follower";
  }

  /** Campaigns if this is node 1 of a group that has had no election: no leader is worth waiting for. */
  leadIfFirst(): void {
    const { node } = this.#deps;
    if (node.id !== 1 || node.term !== none) return;
    node.campaign();
    this.#deps.wake();
  }

  /** Watches a write to the log, and returns its result. */
  duringWrite<T>(write: Promise<T>): Promise<T> {
    return this.#diskMonitor.during(write);
  }

  /**
   * Transfers leadership to `to`, or to the most up-to-date voter if that is `none`. Replies with the id of
   * the new leader once it is known, or with `transfer_failed` once the core has given up. Throws
   * `not_leader`, `transferring` if a transfer is in progress, and `invalid_argument` if `to` cannot lead.
   *
   * Returns a function that drops `reply`; the transfer continues.
   */
  transfer(to: NodeId, reply: TransferReply): () => void {
    const { node } = this.#deps;
    if (node.role === "leader" && to === node.id) {
      reply(to);
      return () => {};
    }
    const target = to === none && this.#declined.length > 0 ? this.#successor(none) : to;
    const { replies } = this.#begin(target, "transferred");
    replies.add(reply);
    return () => replies.delete(reply);
  }

  /**
   * Lets another node take over before this replica closes. Returns undefined if it does not lead, nobody
   * can take over, or `timeoutMs` is 0. Otherwise the promise always resolves: when another node leads, when
   * none will, or after `timeoutMs` milliseconds. Close nothing before that.
   */
  handOver(timeoutMs: number): Promise<void> | undefined {
    const { node, clock } = this.#deps;
    if (timeoutMs === 0 || node.role !== "leader") return undefined;
    const transfer = this.#beginFor("shutting-down", none);
    if (transfer === undefined) return undefined;
    return new Promise((resolve) => {
      const done = (): void => {
        timer.cancel();
        transfer.replies.delete(done);
        resolve();
      };
      const timer = clock.setTimer(timeoutMs, () => this.#deps.resume(done));
      transfer.replies.add(done);
    });
  }

  /**
   * `count` ticks have passed, late by `lateMs`. Called even if `isFrozen`, but not while the disk is full:
   * a leader with a full disk falls silent instead.
   */
  onTicks(count: Ticks, lateMs: number): void {
    const { node } = this.#deps;
    const isLeader = node.role === "leader";
    this.#diskMonitor.onTicks(count);
    if (this.#deps.sharesLoop !== true) this.#eventLoopMonitor.onTicks(lateMs);
    this.#priority.onTicks(count, isLeader);
    const ahead = this.#deps.applyMonitor?.onTicks(count) ?? none;
    if (!isLeader) return;
    if (this.#diskMonitor.isStuck) this.#onStuck();
    else if (this.#eventLoopMonitor.takeLag()) this.#giveUp("event-loop-lag", none);
    else if (ahead !== none) this.#makeWayFor(ahead);
    else if (this.#priority.isDue && this.#transfer === undefined) this.#prefer();
  }

  /** The core may have changed. Call this before reporting a new role. */
  observe(): void {
    const { node } = this.#deps;
    if (node.role === "leader") this.#ledTerm = node.term;
    const transfer = this.#transfer;
    if (transfer === undefined) return;
    if (node.term > transfer.term) {
      if (node.leader !== none) this.#finish(transfer, node.leader);
      return;
    }
    if (node.role === "leader" && node.status().transferTarget === none) this.#onGivenUp(transfer);
  }

  /** The connection to `peer` was lost. */
  onDisconnected(peer: NodeId): void {
    // A leader that is closing need not wait for it. Otherwise, the peer may come back in time.
    if (this.#reason?.end !== "shutting-down" || this.#transfer?.target !== peer) return;
    this.#finish(this.#transfer, failed(`the connection to node ${peer} was lost`));
  }

  /** Whether this node leads a group of one: nobody relies on it to go on. */
  get isAlone(): boolean {
    const { role, confState } = this.#deps.node;
    const { voters, votersOutgoing, learners } = confState;
    return role === "leader" && voters.length + votersOutgoing.length + learners.length === 1;
  }

  /** Why this node last stopped being leader; undefined if it never was one. */
  get lastEnd(): LeadershipEnd | undefined {
    return this.#lastEnd;
  }

  /**
   * This node has stopped being leader. Returns the reason, which `lastEnd` has from now on. `isFull` says
   * whether its disk is full.
   */
  onEnded(isFull: boolean): LeadershipEnd | undefined {
    this.#declined = [];
    this.#lastEnd = this.#endOf(isFull);
    return this.#lastEnd;
  }

  /** Stops being leader, if it is one: the group has removed this node. */
  retire(): void {
    const { node } = this.#deps;
    if (node.role !== "leader") return;
    this.#reason = { term: node.term, end: "removed" };
    node.stepDown();
    this.#deps.wake();
  }

  /** Tells everyone who is waiting that it is over. */
  stop(error: RaftError): void {
    if (this.#transfer !== undefined) this.#finish(this.#transfer, error);
  }

  #endOf(isFull: boolean): LeadershipEnd | undefined {
    const end = this.#deps.node.status().stepDownReason;
    if (end === "no-quorum" || end === "removed") return end;
    if (this.#reason?.term === this.#ledTerm) return this.#reason.end;
    return end === "newer-term" && isFull ? "disk-full" : end;
  }

  /**
   * The disk of this leader is stuck. That matters only if the disks of a majority work without it. If they
   * do not, no other leader could be elected, and this one still serves reads.
   */
  #onStuck(): void {
    const { commitIndex, persistedIndex } = this.#deps.node.status();
    if (commitIndex > persistedIndex) this.#giveUp("disk-stuck", commitIndex);
  }

  /**
   * Transfers leadership to a voter that has the log up to `leastIndex`, and then stops leading in any case.
   */
  #giveUp(end: LeadershipEnd, leastIndex: LogIndex): void {
    const transfer = this.#beginFor(end, leastIndex);
    if (transfer !== undefined) transfer.stepsDown = true;
  }

  /**
   * Hands over to a voter that has applied further. If this node has yet to apply the promotion of that
   * voter, it can only step down. It does not campaign before it has applied that change, so the others
   * elect a leader.
   */
  #makeWayFor(to: NodeId): void {
    const { node } = this.#deps;
    if (node.confState.voters.includes(to)) this.#tryBegin(to, "transferred");
    else node.stepDown();
  }

  /** Transfers leadership to a member with a higher priority, if there is one that can take over. */
  #prefer(): void {
    const to = this.#priority.choose(this.#deps.node.status());
    if (to === none) return;
    this.#priority.onAttempt();
    this.#tryBegin(to, "transferred");
  }

  /**
   * Starts a transfer for the reason `end` to a voter that has the log up to `leastIndex`, or gives this
   * reason to a transfer in progress. Undefined if nobody can take over.
   */
  #beginFor(end: LeadershipEnd, leastIndex: LogIndex): Transfer | undefined {
    const { node } = this.#deps;
    const transfer = this.#transfer;
    if (transfer?.term === node.term) {
      this.#reason = { term: node.term, end };
      return transfer;
    }
    const to = this.#successor(leastIndex);
    return to === none ? undefined : this.#tryBegin(to, end);
  }

  #tryBegin(to: NodeId, end: LeadershipEnd): Transfer | undefined {
    try {
      return this.#begin(to, end);
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
      return undefined;
    }
  }

  #begin(to: NodeId, end: LeadershipEnd): Transfer {
    const { node } = this.#deps;
    const target = node.transferLeadership(to);
    const { term } = node;
    const transfer: Transfer = { term, target, replies: new Set(), stepsDown: false };
    if (this.#transfer !== undefined) {
      this.#finish(this.#transfer, failed("another transfer was started in a newer term"));
    }
    this.#transfer = transfer;
    this.#transferTerm = term;
    this.#reason = { term, end };
    this.#deps.wake();
    return transfer;
  }

  /**
   * The most up-to-date connected voter and, among several, the most active and preferred; `none` if none
   * has the log up to `leastIndex`. A voter that has declined comes last.
   */
  #successor(leastIndex: LogIndex): NodeId {
    const deps = this.#deps;
    const [best] = deps.node
      .status()
      .progress.filter(
        ({ id, isVoter, kind, matchIndex }) =>
          isVoter && kind === "replicate" && matchIndex >= leastIndex && deps.isConnected(id),
      )
      .toSorted(
        (a, b) =>
          Number(this.#declined.includes(a.id)) - Number(this.#declined.includes(b.id)) ||
          b.matchIndex - a.matchIndex ||
          Number(b.recentlyActive) - Number(a.recentlyActive) ||
          deps.priorityOf(b.id) - deps.priorityOf(a.id),
      );
    return best?.id ?? none;
  }

  #onGivenUp(transfer: Transfer): void {
    const { target, stepsDown } = transfer;
    if (!this.#declined.includes(target)) this.#declined = [...this.#declined, target];
    if (stepsDown) {
      this.#deps.node.stepDown();
      this.#deps.wake();
    } else {
      this.#reason = undefined;
    }
    this.#finish(transfer, failed(`node ${target} did not take over`));
  }

  #finish(transfer: Transfer, result: NodeId | RaftError): void {
    if (this.#transfer === transfer) this.#transfer = undefined;
    const { id } = this.#deps.node;
    const told = result === id ? failed("this node was elected again") : result;
    for (const reply of transfer.replies) reply(told);
  }
}

function failed(message: string): RaftError {
  return new RaftError("transfer_failed", message);
}
