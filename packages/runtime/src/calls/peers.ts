import type { NodeId } from "@quorate/core";
import type { RoomsWith } from "../base/rooms.ts";
import { Deadlines } from "../time/deadlines.ts";
import { type ApplyReport, ApplySurvey } from "./apply-survey.ts";
import { Calls, type CallsDeps, methods } from "./calls.ts";
import { CompanionLink } from "./companion-link.ts";
import { Forwarding } from "./forwarding.ts";
import { PeerRequests } from "./peer-requests.ts";

type UsedRooms = RoomsWith<"state" | "calls" | "leadership" | "observer">;

/** The requests between replicas outside Raft's messages, with the ids and deadlines that all calls share. */
export class PeerCalls {
  /** What any part needs to make such requests. */
  readonly deps: CallsDeps;
  readonly calls: Calls;
  readonly survey: ApplySurvey;
  readonly ownReport: () => ApplyReport;
  /** The links to the user's companion, and to that of the instance in a group that forms itself. */
  readonly companions: readonly [CompanionLink<unknown, unknown>, CompanionLink<unknown, unknown>];

  constructor(rooms: UsedRooms) {
    const { options, node, loop } = rooms;
    const { clock, network, random, retryMs, tickMs } = options;
    const deadlines = new Deadlines(clock, loop.resume);
    const requests = new PeerRequests(
      clock,
      deadlines,
      random,
      (to, chunks) => loop.maySend() && network.send(to, chunks),
    );
    this.deps = {
      node,
      clock,
      deadlines,
      requests,
      forwarding: new Forwarding(network, requests),
      retryMs,
      refusal: (call) => loop.refusalOf(call),
      resume: loop.resume,
    };
    this.calls = new Calls(this.deps);
    this.ownReport = () => reportOf(rooms);
    this.survey = new ApplySurvey({
      clock,
      requests,
      pauseMs: tickMs / 2,
      ownReport: this.ownReport,
      listener: () => rooms.leadership.own,
      wake: () => loop.wake(),
    });
    this.companions = [
      new CompanionLink(methods.askCompanion, options.companion, this.deps),
      new CompanionLink(methods.report, options.instance, this.deps),
    ];
  }

  onDisconnected(peer: NodeId): void {
    this.deps.requests.onDisconnected(peer);
    this.survey.forget(peer);
  }

  /** Forgets `peer`, which the group has removed. */
  forget(peer: NodeId): void {
    this.deps.forwarding.forget(peer);
    this.survey.forget(peer);
  }
}

function reportOf({ options, node, state, calls, observer }: UsedRooms): ApplyReport {
  const { lag, pace } = state;
  const isWitness = options.isWitness === true;
  const { id, appliedIndex, commitIndex, firstIndex, lastIndex, confState } = node;
  const isRestoring = appliedIndex < firstIndex - 1;
  const canLead = confState.voters.includes(id) && !isWitness && !isRestoring && !lag.isStalled;
  return {
    appliedIndex,
    commitIndex,
    isRestoring,
    canLead,
    applyMs: Math.round(pace.totalMs),
    lastIndex,
    unpersistedCount: Math.max(0, lastIndex - node.status().persistedIndex),
    proposalCount: calls.proposals.count,
    lateMs: Math.max(0, Math.round(observer.bottlenecks.lateMs)),
  };
}
