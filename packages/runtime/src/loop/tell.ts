// This file tells the modules of the events that concern several of them, in the order that they need.
import { type NodeId, RaftError } from "@quorate/core";
import type { Replica } from "../api/replica.ts";
import { restoredMembership } from "../members/table.ts";
import { prepareForJoiner } from "../snapshots/for-joiner.ts";
import type { Restorable } from "../state/apply-queue.ts";
import { allEnded } from "../time/all-ended.ts";
import type { Components } from "./components.ts";

/** Something has arrived from `peer`, or an idle peer counts as heard from. */
export function tellHeard({ observer, leadership }: Components, peer: NodeId): void {
  observer.onFrame(peer);
  leadership.leaderMonitor.onHeard(peer);
}

/** A connection to `peer` was made. */
export function tellConnected(
  components: Components,
  peer: NodeId,
  incarnation: Uint8Array | undefined,
): void {
  const { node, events, loop } = components;
  components.network.onConnected(peer);
  components.members.onConnected(peer, incarnation);
  events.emit({ kind: "peer-connected", peer });
  if (components.network.frameSender.resendMissed(peer, node)) loop.wake();
  components.leadership.firstCampaign.onConnected();
  components.snapshots.sender.onConnected(peer);
  components.digests.onConnected(peer);
  components.gate?.onConnected(peer);
  components.calls.onConnected();
}

/** The connection to `peer` was lost. */
export function tellDisconnected(components: Components, peer: NodeId, reason: string): void {
  components.network.onDisconnected(peer, reason);
  components.snapshots.sender.onDisconnected(peer);
  components.leadership.own.onDisconnected(peer);
  components.loop.wake();
  components.calls.onDisconnected(peer);
  components.gate?.onDisconnected(peer);
  components.witnesses.keeper?.onDisconnected(peer);
  components.events.emit({ kind: "peer-disconnected", peer, reason });
}

/** The state machine was restored from a snapshot, and the core knows that. */
export function tellRestored(components: Components, { snapshot, members }: Restorable): void {
  const { confState, index, term } = snapshot;
  components.members.onRestored(restoredMembership(confState, members));
  components.snapshots.snapshotter.onRestored(snapshot);
  components.digests.onRestored(snapshot);
  components.gate?.onApplied(term);
  components.calls.proposals.onRestored(index);
  components.snapshots.receiver.onRestored(index);
  components.instrumentation?.restored(index);
}

/**
 * Stops all that makes a replica a member: it gives up its leadership, sends no more of Raft's messages, and
 * writes nothing more. Only the state machine goes on.
 */
export function withdrawComponents(components: Components): void {
  const { network, leadership, bootstrap, digests, snapshots, disk } = components;
  network.frameSender.stop(leadership.own.abdicate());
  leadership.failover.close();
  leadership.turn?.stop();
  // `stopComponents` waits for them.
  void allEnded([bootstrap, digests, snapshots, disk.guard, disk.queue].map((part) => part.stop()));
}

/**
 * Settles every call and stops all modules. Calls that cannot have taken effect fail with
 * `untouched`, and the others with `pending`. Resolves when only the files and the network are left open.
 */
export async function stopComponents(
  components: Components,
  untouched: RaftError,
  pending: RaftError,
): Promise<void> {
  components.fileWatch?.stop();
  components.network.contacts.clear();
  components.calls.stop(untouched, pending);
  components.leadership.stop(pending);
  components.borrower.stop();
  // The components that wait for their turn at the state machine stop first, so that the apply queue
  // can finish.
  const { bootstrap, digests, snapshots, backups, disk, state } = components;
  await Promise.all(
    [bootstrap, digests, snapshots, backups, disk, state].map((component) => component.stop()),
  );
}

/** The replica has begun to work, so its companions can. */
export function startCompanions(components: Components, replica: Replica<unknown, unknown>): void {
  const { options, network, peers, members } = components;
  for (const companion of peers.companions) {
    companion.start({
      replica,
      reserveBytes: options.reserveBytes,
      lease: () => members.membership.table.lease,
      proposeLease: (lease, index) => members.proposeLease(lease, index),
      connected: () => network.contacts.connected,
      isUnfit: (id) => members.checkVoter(id) instanceof RaftError,
      prepareSnapshot: () => prepareForJoiner(components),
    });
  }
}
