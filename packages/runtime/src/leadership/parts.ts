import { membersOf, type Message, type NodeId, type RaftError } from "@quorate/core";
import type { CoreOf } from "../api/core.ts";
import type { ReplicaBase } from "../base/resources.ts";
import type { ApplySurvey } from "../calls/apply-survey.ts";
import { methods } from "../calls/calls.ts";
import type { CallParts } from "../calls/parts.ts";
import type { PeerCalls } from "../calls/peers.ts";
import type { DiskParts } from "../disk/parts.ts";
import type { ProcessHealth } from "../health/process.ts";
import type { Members } from "../members/members.ts";
import { memberOf } from "../members/table.ts";
import { smallFrameBytesMax } from "../network/overtaking.ts";
import type { NetworkParts } from "../network/parts.ts";
import type { SnapshotParts } from "../snapshots/parts.ts";
import type { ApplyLag } from "../state/lag.ts";
import type { StateParts } from "../state/parts.ts";
import { leaderStride } from "../time/idle.ts";
import { ApplyMonitor } from "./apply-monitor.ts";
import { transferMethod } from "./calls.ts";
import { CommitNotifier } from "./commit-notifier.ts";
import { FastFailover } from "./fast-failover.ts";
import { FirstCampaign } from "./first-campaign.ts";
import { GracefulShutdown } from "./graceful-shutdown.ts";
import { LeaderMonitor } from "./leader-monitor.ts";
import { Leadership, type LeadershipDeps } from "./leadership.ts";
import type { Network } from "../api/ports.ts";

type Base = ReplicaBase<CoreOf<"leadership">>;

interface Earlier {
  readonly network: NetworkParts;
  readonly state: StateParts;
  readonly snapshots: SnapshotParts;
  readonly disk: DiskParts;
  readonly peers: PeerCalls;
  readonly calls: CallParts;
  readonly members: Members;
}

/** What leadership needs besides the rooms that are built before it. */
export interface LeadershipHooks {
  /** Measures for all replicas of a host. */
  readonly hostHealth: ProcessHealth | undefined;
  /** Finds out whether the machine of a silent leader answers. */
  readonly prober: Required<Pick<Network, "answers">>;
  /** Returns for how long this leader has been holding commands back because of its state machine. */
  readonly applyOverloadedMs: () => number;
}

/** Decides when this node campaigns, and when it gives up its leadership. */
export class LeadershipParts {
  /** Moves the leadership away from this node. */
  readonly own: Leadership;
  readonly firstCampaign: FirstCampaign;
  readonly failover: FastFailover;
  readonly leaderMonitor: LeaderMonitor;
  readonly shutdown: GracefulShutdown;
  /** Tells followers of commits at once. Present only if the companion has `awaitsCommits`. */
  readonly notifier: CommitNotifier | undefined;
  readonly #formsItself: boolean;

  constructor(base: Base, earlier: Earlier, hooks: LeadershipHooks) {
    const { options, node, loop } = base;
    const { clock, random, instance, companion } = options;
    const { wake, resume } = loop;
    const own = new Leadership(options, new WiredLeadershipDeps(base, earlier, hooks));
    const isFrozen = (): boolean => own.isFrozen || earlier.disk.guard.isAtRest;
    this.own = own;
    this.firstCampaign = new FirstCampaign(options, node, loop);
    this.failover = new FastFailover(options, { node, clock, random, isFrozen, wake, resume });
    this.leaderMonitor = new LeaderMonitor(options, {
      node,
      network: hooks.prober,
      leaderStride: instance === undefined ? 1 : leaderStride(options),
      isSilenceUsual: () => instance !== undefined && node.confState.learners.includes(node.id),
      onGone: (leader) => this.failover.onPeerGone(leader),
      resume,
    });
    this.shutdown = new GracefulShutdown({
      clock,
      leadership: own,
      pendingCount: () => earlier.calls.count,
    });
    this.notifier =
      companion?.awaitsCommits === true
        ? new CommitNotifier(node, clock, loop, companion.afterProposers)
        : undefined;
    this.#formsItself = instance !== undefined;
    earlier.peers.calls.define(methods.transferLeadership, transferMethod(own));
  }

  onSent(messages: readonly Message[]): void {
    this.own.onSent(messages);
    this.failover.onSent(messages);
  }

  onConnected(): void {
    if (this.#formsItself) this.firstCampaign.leadIfFirst();
    this.firstCampaign.onConnected();
  }

  stop(pending: RaftError): void {
    this.own.stop(pending);
    this.failover.close();
    this.notifier?.stop();
  }
}

/** A node is loaded once commands have had to wait for this long, in milliseconds. */
const loadedMsMin = 3000;

/** This is a class, since closures would cost each of the thousands of replicas on a host half a kilobyte. */
class WiredLeadershipDeps implements LeadershipDeps {
  readonly node: LeadershipDeps["node"];
  readonly clock: LeadershipDeps["clock"];
  readonly host: LeadershipDeps["host"];
  readonly survey: ApplySurvey;
  readonly lag: ApplyLag;
  readonly applyMonitor: ApplyMonitor;
  readonly #base: Base;
  readonly #earlier: Earlier;

  constructor(base: Base, earlier: Earlier, hooks: LeadershipHooks) {
    const { options, node } = base;
    const { clock, tickMs, electionTimeoutTicks } = options;
    const { survey, ownReport } = earlier.peers;
    const { lag, queue } = earlier.state;
    this.node = node;
    this.clock = clock;
    this.host = hooks.hostHealth;
    this.survey = survey;
    this.lag = lag;
    this.applyMonitor = new ApplyMonitor(electionTimeoutTicks, {
      node,
      clock,
      lag,
      survey,
      ownReport,
      overloadedTicks: () => hooks.applyOverloadedMs() / tickMs,
      runningCall: () => queue.running,
      isChangingMembers: () => this.isChangingMembers(),
    });
    this.#base = base;
    this.#earlier = earlier;
  }

  isWitness(id: NodeId): boolean {
    return this.#earlier.members.isWitness(id);
  }

  priorityOf(id: NodeId): number {
    if (this.isWitness(id)) return 0;
    return memberOf(this.#earlier.members.membership.table, id)?.priority ?? 0;
  }

  isConnected(id: NodeId): boolean {
    return this.#earlier.network.contacts.isConnected(id);
  }

  isAway(id: NodeId): boolean {
    return this.#base.options.liveness?.isAway(id) === true;
  }

  isChangingMembers(): boolean {
    return this.#earlier.members.change !== undefined;
  }

  isLeaving(): boolean {
    return this.#base.options.instance?.isLeaving?.() === true;
  }

  isDiskFull(): boolean {
    return this.#base.loop.isDiskFull();
  }

  isLoaded(): boolean {
    const { options } = this.#base;
    const { calls, snapshots } = this.#earlier;
    if (calls.admission.load.waitingMs >= loadedMsMin || snapshots.sender.sending.length > 0) {
      return true;
    }
    // Commands that arrive no faster than the leader's links carry them can fill those links without waiting.
    if (calls.admission.hasBytesQueued) return true;
    return membersOf(this.node.confState).some(
      (id) => (options.network.queuedBytes?.(id) ?? 0) > smallFrameBytesMax,
    );
  }

  wake(): void {
    this.#base.loop.wake();
  }

  resume(work: () => void): void {
    this.#base.loop.resume(work);
  }
}
