// This file creates the parts that keep a slow state machine from stopping its group.
import { expected, type RaftNode } from "@quorate/core";
import type { Clock } from "../api/ports.ts";
import { type ApplyReport, ApplySurvey } from "../calls/apply-survey.ts";
import type { CallsDeps } from "../calls/calls.ts";
import { ApplyMonitor } from "../leadership/apply-monitor.ts";
import type { Leadership } from "../leadership/leadership.ts";
import type { Members } from "../members/members.ts";
import type { BottleneckMonitor } from "../observe/bottleneck.ts";
import type { ApplyQueue } from "../state/apply-queue.ts";
import { ApplyLag } from "../state/lag.ts";
import { ApplyPace } from "../state/pace.ts";
import { Scope } from "../time/scope.ts";
import { closeWaitMs } from "../snapshots/content.ts";
import type { Wiring } from "./wiring.ts";

/** The longest time slice of a state machine, in milliseconds. */
const sliceMsMax = 50;

/** An election timeout has at least this many time slices. */
const slicesPerTimeout = 20;

/** On a host, a time slice is this many times shorter, since each group's state machine gets one in turn. */
const hostDivisor = 4;

interface Neighbours {
  readonly members: Members;
  readonly leadership: Pick<Leadership, "health">;
  readonly proposals: { readonly count: number };
  readonly bottlenecks: Pick<BottleneckMonitor, "lateMs" | "applyOverloadedMs">;
  readonly applyQueue: Pick<ApplyQueue<never, unknown>, "running">;
}

/** The parts that measure the state machine, and compare it with those of other nodes. */
export interface StateParts {
  readonly pace: ApplyPace;
  readonly lag: ApplyLag;
  readonly survey: ApplySurvey;
  readonly monitor: ApplyMonitor;
  readonly ownReport: () => ApplyReport;
}

/** Creates the `StateParts` of a replica. */
export function newStateParts<Query, Answer>(
  { options, opened: { node }, loop, parts }: Wiring<Query, Answer, Neighbours>,
  calls: CallsDeps,
): StateParts {
  const { clock, tickMs, electionTimeoutTicks, liveness } = options;
  const ownSliceMs = Math.min(sliceMsMax, (tickMs * electionTimeoutTicks) / slicesPerTimeout);
  const sliceMs = liveness === undefined ? ownSliceMs : ownSliceMs / hostDivisor;
  const pace = new ApplyPace(
    clock,
    sliceMs,
    () => loop.wake(),
    (ms, now) => parts.leadership.health.onApplied(ms, now),
  );
  const lag = new ApplyLag(electionTimeoutTicks, node);
  const ownReport = (): ApplyReport => reportOf(node, lag, pace, parts);
  const survey = new ApplySurvey(calls, tickMs / 2, ownReport);
  const monitor = new ApplyMonitor(electionTimeoutTicks, {
    node,
    clock,
    lag,
    survey,
    ownReport,
    overloadedTicks: () => parts.bottlenecks.applyOverloadedMs / tickMs,
    runningCall: () => parts.applyQueue.running,
    isChangingMembers: () => parts.members.change !== undefined,
  });
  return { pace, lag, survey, monitor, ownReport };
}

/**
 * Stops calling the state machine, and waits for the call that is running. The wait has no deadline if that
 * call writes: the next replica on the same database would otherwise apply the same commands beside it.
 */
export function stopStateMachine<Query, Answer>(
  queue: ApplyQueue<Query, Answer>,
  clock: Clock,
): Promise<unknown> {
  const stopped = queue.stop();
  const { running } = queue;
  if (running === undefined || running === "apply" || running === "restore") return stopped;
  return Scope.ofCall(clock, {}, closeWaitMs).wait("the state machine", stopped).catch(expected);
}

function reportOf(node: RaftNode, lag: ApplyLag, pace: ApplyPace, parts: Neighbours): ApplyReport {
  const { id, appliedIndex, commitIndex, firstIndex, lastIndex, confState } = node;
  const isRestoring = appliedIndex < firstIndex - 1;
  const canLead = confState.voters.includes(id) && !isRestoring && !lag.isStalled;
  return {
    appliedIndex,
    commitIndex,
    isRestoring,
    canLead,
    applyMs: Math.round(pace.totalMs),
    lastIndex,
    unpersistedCount: Math.max(0, lastIndex - node.status().persistedIndex),
    proposalCount: parts.proposals.count,
    lateMs: Math.max(0, Math.round(parts.bottlenecks.lateMs)),
  };
}
