import type { NodeId, RaftError } from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";
import { Deadlines } from "../time/deadlines.ts";
import { PeerReports } from "./peer-reports.ts";
import { Calls, methods } from "./calls.ts";
import { CompanionLink } from "./companion-link.ts";
import { PeerRequests } from "./peer-requests.ts";

type UsedComponents = ComponentsWith<
  "peers" | "state" | "calls" | "leadership" | "observer" | "fileWatch"
>;

/** The requests between replicas outside Raft's messages, with the ids and deadlines that all calls share. */
export class PeerCalls {
  readonly deadlines: Deadlines;
  readonly requests: PeerRequests;
  readonly calls: Calls;
  readonly reports: PeerReports;
  /** The links to the user's companion, and to that of the instance in a group that forms itself. */
  readonly companions: readonly [CompanionLink<unknown, unknown>, CompanionLink<unknown, unknown>];

  constructor(components: UsedComponents) {
    const { options, clock, loop } = components;
    this.deadlines = new Deadlines(clock, loop.resume);
    this.requests = new PeerRequests(options, this.deadlines, loop);
    this.calls = new Calls(components);
    this.reports = new PeerReports(components);
    this.companions = [
      new CompanionLink(methods.askCompanion, options.companion, components),
      new CompanionLink(methods.report, options.instance, components),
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

  /** See `CallComponents.stop`. */
  stop(untouched: RaftError, pending: RaftError): void {
    this.calls.stop(untouched, pending);
    this.requests.close(pending);
    for (const companion of this.companions) companion.stop();
    this.deadlines.clear();
  }
}
