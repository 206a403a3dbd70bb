import { membersOf, type Status } from "@quorate/core";
import type { RoomsWith } from "../base/rooms.ts";
import type { ReplicaCounters, LinkFigures, ReplicaFigures } from "../api/figures.ts";
import type { CountedNetwork } from "../network/counted.ts";
import type { RoleMonitor } from "./role-monitor.ts";
import type { Snapshotter } from "../snapshots/snapshotter.ts";

/** Where figures come from, apart from the rooms. */
export interface FigureSources {
  readonly network: CountedNetwork;
  readonly roleMonitor: Pick<RoleMonitor, "counts">;
}

type UsedRooms = RoomsWith<"network" | "snapshots" | "calls">;

/** The current figures of a replica whose core has `status`, as a copy. */
export function figuresOf(
  status: Status,
  rooms: UsedRooms,
  { network, roleMonitor }: FigureSources,
): ReplicaFigures {
  return {
    counters: countersOf(network, rooms, roleMonitor),
    links: linksOf(status, network, rooms.snapshots.snapshotter),
    logBytes: rooms.log.bytes,
    certificates: network.certificates(),
  };
}

function countersOf(
  network: CountedNetwork,
  { network: { frameSender }, calls, events }: UsedRooms,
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
    proposals: { ...calls.proposals.outcomes },
    reads: { ...calls.reads.outcomes },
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
