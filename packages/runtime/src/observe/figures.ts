import { membersOf, type Status } from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";
import type { ReplicaCounters, LinkFigures, ReplicaFigures } from "../api/figures.ts";

type UsedComponents = ComponentsWith<"roleMonitor" | "network" | "snapshots" | "calls">;

/** The current counters and measurements of a replica whose core has `status`. The result does not change later. */
export function figuresOf(status: Status, components: UsedComponents): ReplicaFigures {
  return {
    counters: countersOf(components),
    links: linksOf(status, components),
    logBytes: components.log.bytes,
    certificates: components.options.network.certificates(),
  };
}

function countersOf({
  options,
  roleMonitor,
  network,
  calls,
  events,
}: UsedComponents): ReplicaCounters {
  const { started, won, leaderChanges } = roleMonitor.counts;
  const { frames, bytes, droppedFrames } = options.network.sent;
  return {
    elections: { started, won },
    leaderChanges,
    sent: { frames, bytes, droppedFrames, messages: network.frameSender.messageCount },
    received: { ...options.network.received },
    snapshots: {
      taken: events.countOf("snapshot-taken"),
      failed: events.countOf("snapshot-failed"),
      sent: events.countOf("snapshot-sent"),
      givenUp: events.countOf("snapshot-given-up"),
      received: events.countOf("snapshot-received"),
      restored: events.countOf("snapshot-restored"),
    },
    proposals: { ...calls.proposals.outcomes },
    reads: { ...calls.reads.outcomes },
  };
}

function linksOf(status: Status, { options, snapshots }: UsedComponents): readonly LinkFigures[] {
  return membersOf(status.confState)
    .filter((id) => id !== status.id)
    .map((id) => {
      const matchIndex = status.progress.find((peer) => peer.id === id)?.matchIndex;
      const lagBytes = matchIndex === undefined ? 0 : snapshots.compactor.bytesAfter(matchIndex);
      return { id, queuedBytes: options.network.queuedBytes(id), lagBytes };
    });
}
