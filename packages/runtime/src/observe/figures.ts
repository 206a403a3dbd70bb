import { membersOf, type Status } from "@quorate/core";
import type { RoomsWith } from "../base/rooms.ts";
import type { ReplicaCounters, LinkFigures, ReplicaFigures } from "../api/figures.ts";

type UsedRooms = RoomsWith<"roleMonitor" | "network" | "snapshots" | "calls">;

/** The current figures of a replica whose core has `status`, as a copy. */
export function figuresOf(status: Status, rooms: UsedRooms): ReplicaFigures {
  return {
    counters: countersOf(rooms),
    links: linksOf(status, rooms),
    logBytes: rooms.log.bytes,
    certificates: rooms.options.network.certificates(),
  };
}

function countersOf({ options, roleMonitor, network, calls, events }: UsedRooms): ReplicaCounters {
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

function linksOf(status: Status, { options, snapshots }: UsedRooms): readonly LinkFigures[] {
  return membersOf(status.confState)
    .filter((id) => id !== status.id)
    .map((id) => {
      const matchIndex = status.progress.find((peer) => peer.id === id)?.matchIndex;
      const lagBytes = matchIndex === undefined ? 0 : snapshots.compactor.bytesAfter(matchIndex);
      return { id, queuedBytes: options.network.queuedBytes(id), lagBytes };
    });
}
