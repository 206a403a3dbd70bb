// This file creates the part that admits commands, and the one that finds out why they have to wait.
import { Admission } from "../admission/admission.ts";
import type { MemoryGuard } from "../admission/memory-guard.ts";
import type { Proposal } from "../calls/proposal.ts";
import type { Proposals } from "../calls/proposals.ts";
import type { DiskQueue } from "../disk/queue.ts";
import { causeOfWaiting } from "../explain/overload.ts";
import { BottleneckMonitor } from "../observe/bottleneck.ts";
import type { ApplyBacklog } from "../state/apply-backlog.ts";
import type { StateParts } from "./state-parts.ts";
import type { Wiring } from "./wiring.ts";

interface Neighbours {
  readonly state: StateParts;
  readonly memory: MemoryGuard;
  readonly diskQueue: DiskQueue;
  readonly applyBacklog: ApplyBacklog;
  readonly admission: Admission<Proposal>;
  readonly bottlenecks: BottleneckMonitor;
  readonly proposals: Proposals;
}

/** Creates the `Admission` of a replica. The parts that it measures must exist. */
export function newAdmission<Query, Answer>({
  options,
  opened: { node },
  loop,
  parts,
}: Wiring<Query, Answer, Neighbours>): Admission<Proposal> {
  return new Admission(options, {
    node,
    memory: parts.memory,
    diskQueue: parts.diskQueue,
    applyBacklog: parts.applyBacklog,
    batchSize: parts.state.pace.batchSize,
    takeApplyCalls: () => parts.state.pace.takeCalls(),
    isDiskFull: () => loop.isDiskFull(),
    awaitsReturns: () => parts.proposals.awaitsReturns(),
    queuedBytes: (peer) => options.network.queuedBytes?.(peer) ?? 0,
    cause: () => causeOfWaiting(parts.bottlenecks.bottleneck),
    dispatch: (proposal) => parts.proposals.dispatch(proposal),
    refuse: (proposal, error) => parts.proposals.refuse(proposal, error),
  });
}

/** Creates the `BottleneckMonitor` of a replica, after its `Admission`. */
export function newBottleneckMonitor<Query, Answer>({
  options: { clock },
  opened: { node },
  parts: { admission, state },
}: Wiring<Query, Answer, Neighbours>): BottleneckMonitor {
  return new BottleneckMonitor({
    node,
    clock,
    admission,
    survey: state.survey,
    ownReport: state.ownReport,
  });
}
