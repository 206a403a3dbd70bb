import type { NodeId } from "@quorate/core";
import type { CoreView } from "../api/core.ts";
import type { ReplicaBase } from "../base/resources.ts";
import type { StateParts } from "../state/parts.ts";
import { Deadlines } from "../time/deadlines.ts";
import { type ApplyReport, ApplySurvey } from "./apply-survey.ts";
import { Calls, type CallsDeps, methods } from "./calls.ts";
import { CompanionLink } from "./companion-link.ts";
import { Forwarding } from "./forwarding.ts";

/** What a node's report on itself needs of the rooms that are built later. */
export interface PeerCallHooks {
  /** Returns the number of pending commands. */
  readonly proposalCount: () => number;
  /** Returns by how much the recent ticks were late, on average. */
  readonly lateMs: () => number;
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
    this.deps = {
      node,
      clock,
      deadlines: new Deadlines(clock, loop.resume),
      forwarding: new Forwarding(network, random),
      retryMs,
      refusal: loop.refusalOf,
      send: (to, chunks) => loop.maySend() && network.send(to, chunks),
      resume: loop.resume,
    };
    this.calls = new Calls(this.deps);
    this.ownReport = () => reportOf(node, state, hooks, options.isWitness === true);
    this.survey = new ApplySurvey(this.deps, tickMs / 2, this.ownReport);
    this.companions = [
      new CompanionLink(methods.askCompanion, options.companion, this.deps),
      new CompanionLink(methods.report, options.instance, this.deps),
    ];
  }

  onDisconnected(peer: NodeId): void {
    this.calls.onDisconnected(peer);
    this.survey.forget(peer);
    for (const companion of this.companions) companion.onDisconnected(peer);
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
