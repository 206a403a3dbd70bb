import type { Message, RaftError } from "@quorate/core";
import type { RoomsWith } from "../base/rooms.ts";
import type { CoreOf } from "../api/core.ts";
import { CommitNotifier } from "./commit-notifier.ts";
import { ElectionTurn } from "./election-turn.ts";
import { FastFailover } from "./fast-failover.ts";
import { FirstCampaign } from "./first-campaign.ts";
import { GracefulShutdown } from "./graceful-shutdown.ts";
import { LeaderMonitor } from "./leader-monitor.ts";
import { Leadership } from "./leadership.ts";

type UsedRooms = RoomsWith<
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

/** Decides when this node campaigns, and when it gives up its leadership. */
export class LeadershipParts {
  /** Moves the leadership away from this node. */
  readonly own: Leadership;
  readonly firstCampaign: FirstCampaign;
  readonly failover: FastFailover;
  /** Present only on a host. */
  readonly turn: ElectionTurn | undefined;
  readonly leaderMonitor: LeaderMonitor;
  readonly shutdown: GracefulShutdown;
  /** Tells followers of commits at once. Present only if the companion has `awaitsCommits`. */
  readonly notifier: CommitNotifier | undefined;

  constructor(rooms: UsedRooms) {
    const { options, clock, node, loop } = rooms;
    const { companion } = options;
    this.own = new Leadership(rooms);
    this.firstCampaign = new FirstCampaign(rooms);
    this.failover = new FastFailover(rooms);
    this.turn = options.elections && new ElectionTurn(rooms, options.elections);
    this.leaderMonitor = new LeaderMonitor(rooms);
    this.shutdown = new GracefulShutdown(rooms);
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
