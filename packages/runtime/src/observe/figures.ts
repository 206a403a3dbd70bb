import { membersOf, type Status } from "@quorate/core";
import type { Wal } from "@quorate/wal";
import type { ReplicaCounters, LinkFigures, ReplicaFigures } from "../api/figures.ts";
import type { CountedNetwork } from "../network/counted.ts";
import type { FrameSender } from "../network/frame-sender.ts";
import type { Proposals } from "../calls/proposals.ts";
import type { Reads } from "../calls/reads.ts";
import type { RoleMonitor } from "./role-monitor.ts";
import type { Snapshotter } from "../snapshots/snapshotter.ts";
import type { Events } from "../base/events.ts";

/** Where figures come from, apart from the counting parts. */
export interface FigureSources {
  readonly log: Pick<Wal, "bytes">;
  readonly network: CountedNetwork;
  readonly roleMonitor: Pick<RoleMonitor, "counts">;
}

/** The parts of a replica that count something. */
export interface CountingParts {
  readonly frameSender: Pick<FrameSender, "messageCount">;
  readonly proposals: Pick<Proposals, "outcomes">;
  readonly reads: Pick<Reads<unknown, unknown>, "outcomes">;
  readonly snapshotter: Pick<Snapshotter, "bytesAfter">;
  readonly events: Pick<Events, "countOf">;
}

/** The current figures of a replica whose core has `status`, as a copy. */
export function figuresOf(
  status: Status,
  { log, network, roleMonitor }: FigureSources,
  parts: CountingParts,
): ReplicaFigures {
  return {
    counters: countersOf(network, parts, roleMonitor),
    links: linksOf(status, network, parts.snapshotter),
    logBytes: log.bytes,
    certificates: network.certificates(),
  };
}

function countersOf(
  network: CountedNetwork,
  { frameSender, proposals, reads, events }: CountingParts,
  roleMonitor: Pick<RoleMonitor, "counts">,
): ReplicaCounters {
  const { started, won, leaderChanges } = roleMonitor.counts;
  const { frames, bytes, droppedFrames } = network.sent;
  return {
    elections: { started, won },
    leaderChanges,
    sent: { frames, bytes, droppedFrames, messages: frameSender.messageCount },
    received: { ...network.received },
    snapshots: {
      taken: events.countOf("snapshot-taken"),
      failed: events.countOf("snapshot-failed"),
      sent: events.countOf("snapshot-sent"),
      givenUp: events.countOf("snapshot-given-up"),
      received: events.countOf("snapshot-received"),
      restored: events.countOf("snapshot-restored"),
    },
    proposals: { ...proposals.outcomes },
    reads: { ...reads.outcomes },
  };
}

function linksOf(
  status: Status,
  network: CountedNetwork,
  snapshotter: Pick<Snapshotter, "bytesAfter">,
): readonly LinkFigures[] {
  return membersOf(status.confState)
    .filter((id) => id !== status.id)
    .map((id) => {
      const matchIndex = status.progress.find((peer) => peer.id === id)?.matchIndex;
      const lagBytes = matchIndex === undefined ? 0 : snapshotter.bytesAfter(matchIndex);
      return { id, queuedBytes: network.queuedBytes(id), lagBytes };
    });
}
