// This file tells the rooms of the events that concern several of them, in the order that they need.
import { type NodeId, RaftError } from "@quorate/core";
import type { Replica } from "../api/replica.ts";
import { restoredMembership } from "../members/table.ts";
import { prepareForJoiner } from "../snapshots/for-joiner.ts";
import type { Restorable } from "../state/apply-queue.ts";
import { allEnded } from "../time/all-ended.ts";
import type { Rooms } from "./rooms.ts";

/** Something has arrived from `peer`, or an idle peer counts as heard from. */
export function tellHeard({ observer, leadership }: Rooms, peer: NodeId): void {
  observer.onFrame(peer);
  leadership.leaderMonitor.onHeard(peer);
}

/** A connection to `peer` was made. */
export function tellConnected(
  rooms: Rooms,
  peer: NodeId,
  incarnation: Uint8Array | undefined,
): void {
  const { node, events, loop } = rooms;
  rooms.network.onConnected(peer);
  rooms.members.onConnected(peer, incarnation);
  events.emit({ kind: "peer-connected", peer });
  if (rooms.network.frameSender.makeUp(peer, node)) loop.wake();
  rooms.leadership.firstCampaign.onConnected();
  rooms.snapshots.sender.onConnected(peer);
  rooms.digests.onConnected(peer);
  rooms.gate?.onConnected(peer);
  rooms.calls.onConnected();
}

/** The connection to `peer` was lost. */
export function tellDisconnected(rooms: Rooms, peer: NodeId, reason: string): void {
  rooms.network.onDisconnected(peer, reason);
  rooms.snapshots.sender.onDisconnected(peer);
  rooms.leadership.own.onDisconnected(peer);
  rooms.loop.wake();
  rooms.calls.onDisconnected(peer);
  rooms.gate?.onDisconnected(peer);
  rooms.witnesses.keeper?.onDisconnected(peer);
  rooms.events.emit({ kind: "peer-disconnected", peer, reason });
}

/** The state machine was restored from a snapshot, and the core knows that. */
export function tellRestored(rooms: Rooms, { snapshot, members }: Restorable): void {
  const { confState, index, term } = snapshot;
  rooms.members.onRestored(restoredMembership(confState, members));
  rooms.snapshots.snapshotter.onRestored(snapshot);
  rooms.digests.onRestored();
  rooms.gate?.onApplied(term);
  rooms.calls.proposals.onRestored(index);
  rooms.snapshots.receiver.onRestored(index);
  rooms.instrumentation?.restored(index);
}

/**
 * Stops all that makes a replica a member: it gives up its leadership, sends no more of Raft's messages, and
 * writes nothing more. Only the state machine goes on.
 */
export function withdrawRooms(rooms: Rooms): void {
  const { network, leadership, bootstrap, digests, snapshots, disk } = rooms;
  network.frameSender.stop(leadership.own.abdicate());
  leadership.failover.close();
  leadership.turn?.stop();
  // `stopRooms` waits for them.
  void allEnded([bootstrap, digests, snapshots, disk.guard, disk.queue].map((part) => part.stop()));
}

/**
 * Settles every call and stops all rooms. Calls that cannot have taken effect fail with
 * `untouched`, and the others with `pending`. Resolves when only the files and the network are left open.
 */
export async function stopRooms(
  rooms: Rooms,
  untouched: RaftError,
  pending: RaftError,
): Promise<void> {
  rooms.fileWatch?.stop();
  rooms.network.contacts.clear();
  rooms.calls.stop(untouched, pending);
  rooms.leadership.stop(pending);
  rooms.borrower.stop();
  // The parts that wait for their turn at the state machine stop first, so that the apply queue
  // can finish.
  const { bootstrap, digests, snapshots, backups, disk, state } = rooms;
  await Promise.all(
    [bootstrap, digests, snapshots, backups, disk, state].map((room) => room.stop()),
  );
}

/** The replica has begun to work, so its companions can. */
export function startCompanions(rooms: Rooms, replica: Replica<unknown, unknown>): void {
  const { options, network, peers, members } = rooms;
  for (const companion of peers.companions) {
    companion.start({
      replica,
      reserveBytes: options.reserveBytes,
      restoredIndex: () => members.membership.table.restoredIndex,
      lease: () => members.membership.table.lease,
      proposeLease: (lease, index) => members.proposeLease(lease, index),
      stepDown: () => rooms.leadership.own.resign(undefined),
      connected: () => network.contacts.connected,
      isUnfit: (id) => members.checkVoter(id) instanceof RaftError,
      prepareSnapshot: () => prepareForJoiner(rooms),
    });
  }
}
