import type { NodeId } from "@quorate/core";
import type { CoreView } from "../api/core.ts";
import type { ReplicaBase } from "../base/resources.ts";
import type { StateParts } from "../state/parts.ts";
import { Deadlines } from "../time/deadlines.ts";
import { type ApplyReport, ApplySurvey, type SurveyListener } from "./apply-survey.ts";
import { Calls, type CallsDeps, methods } from "./calls.ts";
import { CompanionLink } from "./companion-link.ts";
import { Forwarding } from "./forwarding.ts";
import { PeerRequests } from "./peer-requests.ts";

/** What a node's report on itself needs of the rooms that are built later. */
export interface PeerCallHooks {
  /** Returns the number of pending commands. */
  readonly proposalCount: () => number;
  /** Returns by how much the recent ticks were late, on average. */
  readonly lateMs: () => number;
  readonly listener: () => SurveyListener;
}

/** The requests between replicas outside Raft's messages, with the ids and deadlines that all calls share. */
export class PeerCalls {
  /** What any part needs to make such requests. */
  readonly deps: CallsDeps;
  readonly calls: Calls;
  readonly survey: ApplySurvey;
  readonly ownReport: () => ApplyReport;
  /** The links to the user's companion, and to that of the instance in a group that forms itself. */
  readonly companions: readonly [CompanionLink<unknown, unknown>, CompanionLink<unknown, unknown>];

  constructor({ options, node, loop }: ReplicaBase, state: StateParts, hooks: PeerCallHooks) {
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
      refusal: loop.refusalOf,
      resume: loop.resume,
    };
    this.calls = new Calls(this.deps);
    this.ownReport = () => reportOf(node, state, hooks, options.isWitness === true);
    this.survey = new ApplySurvey({
      clock,
      requests,
      pauseMs: tickMs / 2,
      ownReport: this.ownReport,
      listener: hooks.listener,
      wake: loop.wake,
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

function reportOf(
  node: CoreView,
  { lag, pace }: StateParts,
  hooks: PeerCallHooks,
  isWitness: boolean,
): ApplyReport {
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
    proposalCount: hooks.proposalCount(),
    lateMs: Math.max(0, Math.round(hooks.lateMs())),
  };
}
