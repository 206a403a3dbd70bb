import type { Message, RaftError } from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";
import type { CoreOf } from "../api/core.ts";
import { CommitNotifier } from "./commit-notifier.ts";
import { ElectionTurn } from "./election-turn.ts";
import { FastFailover } from "./fast-failover.ts";
import { FirstCampaign } from "./first-campaign.ts";
import { GracefulShutdown } from "./graceful-shutdown.ts";
import { LeaderMonitor } from "./leader-monitor.ts";
import { Leadership } from "./leadership.ts";
import type { InnerCompanion } from "../inner/companion.ts";

type UsedComponents = ComponentsWith<
  | "network"
  | "state"
  | "peers"
  | "snapshots"
  | "disk"
  | "calls"
  | "members"
  | "leadership"
  | "observer",
  CoreOf<"leadership">
>;

/** The components of a replica that decide when it campaigns, and when it gives up its leadership. */
export class LeadershipComponents {
  /** Moves the leadership away from this node. */
  readonly own: Leadership;
  readonly firstCampaign: FirstCampaign;
  readonly failover: FastFailover;
  /** Limits concurrent elections. Present only on a host, a process that runs replicas of many groups. */
  readonly turn: ElectionTurn | undefined;
  readonly leaderMonitor: LeaderMonitor;
  readonly shutdown: GracefulShutdown;
  /**
   * Tells followers of commits at once. Present only if the layer above the replica, its `companion`, asks for
   * that with `awaitsCommits`, as the store does for its watches.
   */
  readonly notifier: CommitNotifier | undefined;

  constructor(components: UsedComponents) {
    const { options, clock, node, loop } = components;
    const companion: InnerCompanion<unknown, unknown> | undefined = options.companion;
    this.own = new Leadership(components);
    this.firstCampaign = new FirstCampaign(components);
    this.failover = new FastFailover(components);
    this.turn = options.elections && new ElectionTurn(components, options.elections);
    this.leaderMonitor = new LeaderMonitor(components);
    this.shutdown = new GracefulShutdown(components);
    this.notifier =
      companion?.awaitsCommits === true
        ? new CommitNotifier(node, clock, loop, companion.afterProposers)
        : undefined;
  }

  onSent(messages: readonly Message[]): void {
    this.own.onSent(messages);
    this.failover.onSent(messages);
    this.turn?.onSent(messages);
  }

  stop(pending: RaftError): void {
    this.own.stop(pending);
    this.failover.close();
    this.turn?.stop();
    this.notifier?.stop();
  }
}
