import type { NodeId, RaftError } from "@quorate/core";
import type { RoomsWith } from "../base/rooms.ts";
import { Deadlines } from "../time/deadlines.ts";
import { PeerReports } from "./peer-reports.ts";
import { Calls, methods } from "./calls.ts";
import { CompanionLink } from "./companion-link.ts";
import { PeerRequests } from "./peer-requests.ts";

type UsedRooms = RoomsWith<"peers" | "state" | "calls" | "leadership" | "observer" | "fileWatch">;

/** The requests between replicas outside Raft's messages, with the ids and deadlines that all calls share. */
export class PeerCalls {
  readonly deadlines: Deadlines;
  readonly requests: PeerRequests;
  readonly calls: Calls;
  readonly reports: PeerReports;
  /** The links to the user's companion, and to that of the instance in a group that forms itself. */
  readonly companions: readonly [CompanionLink<unknown, unknown>, CompanionLink<unknown, unknown>];

  constructor(rooms: UsedRooms) {
    const { options, clock, loop } = rooms;
    this.deadlines = new Deadlines(clock, loop.resume);
    this.requests = new PeerRequests(options, this.deadlines, loop);
    this.calls = new Calls(rooms);
    this.reports = new PeerReports(rooms);
    this.companions = [
      new CompanionLink(methods.askCompanion, options.companion, rooms),
      new CompanionLink(methods.report, options.instance, rooms),
    ];
  }

  onDisconnected(peer: NodeId): void {
    this.requests.onDisconnected(peer);
    this.reports.forget(peer);
  }

  /** Forgets `peer`, which the group has removed. */
  forget(peer: NodeId): void {
    this.requests.forget(peer);
    this.reports.forget(peer);
  }

  /** See `CallParts.stop`. */
  stop(untouched: RaftError, pending: RaftError): void {
    this.calls.stop(untouched, pending);
    this.requests.close(pending);
    for (const companion of this.companions) companion.stop();
    this.deadlines.clear();
  }
}
