import { RaftError } from "@quorate/core";
import { encodeMembers } from "@quorate/wire";
import type { Members } from "../members/members.ts";
import type { Events } from "../observe/events.ts";
import type { Interlude } from "../state/apply-queue.ts";
import { failureOf } from "../api/failure.ts";
import type { CompleteReplicaOptions } from "../options/replica.ts";
import type { LoopDoor } from "./door.ts";
import type { Entries, Opened } from "./opened.ts";
import { SnapshotKeeper } from "../snapshots/keeper.ts";
import { SnapshotReceiver } from "../snapshots/receiver.ts";
import { SnapshotSender } from "../snapshots/sender.ts";

/** The other parts that the snapshot parts know. */
interface Neighbours {
  readonly events: Events;
  readonly keeper: SnapshotKeeper;
  readonly members: Members;
  readonly sender: SnapshotSender;
  readonly applyQueue: { interrupt(interlude: Interlude): void };
}

/** Creates the part that takes snapshots. */
export function newKeeper<Query, Answer>(
  options: CompleteReplicaOptions<Query, Answer>,
  opened: Opened,
  read: Entries,
  door: LoopDoor,
  parts: Neighbours,
): SnapshotKeeper {
  const { clock, random, stateMachine } = options;
  const { node, log, store } = opened;
  return new SnapshotKeeper(
    options,
    {
      node,
      clock,
      random,
      stateMachine,
      store,
      log,
      members: () => encodeMembers(parts.members.membership.table),
      interrupt: (interlude) => interrupt(interlude, door, parts),
      neededIndex: () => parts.sender.neededIndex,
      onTaken: ({ snapshot: { index }, contentBytes: bytes }, ms) =>
        parts.events.emit({ kind: "snapshot-taken", index, bytes, ms }),
      onFailed: (error) => parts.events.emit({ kind: "snapshot-failed", error }),
      onStorageFailed: (error) => door.fail(failureOf("storage_failed", error)),
      resume: (work) => door.resume(work),
    },
    read,
  );
}

/** Creates the part that sends snapshots. */
export function newSender<Query, Answer>(
  options: CompleteReplicaOptions<Query, Answer>,
  opened: Opened,
  door: LoopDoor,
  parts: Neighbours,
): SnapshotSender {
  const { clock, random, network, stateMachine } = options;
  const { node, store } = opened;
  return new SnapshotSender(options, {
    node,
    clock,
    random,
    network,
    store,
    stateMachine,
    members: () => encodeMembers(parts.members.membership.table),
    interrupt: (interlude) => interrupt(interlude, door, parts),
    onSent: (peer, index, ms) => parts.events.emit({ kind: "snapshot-sent", peer, index, ms }),
    onGivenUp: (peer, error) => {
      const failure = error instanceof RaftError ? error : failureOf("snapshot_failed", error);
      // A damaged snapshot is of no use to anybody: a new one replaces it.
      if (failure.code === "corrupt") parts.keeper.need();
      parts.events.emit({ kind: "snapshot-given-up", peer, error: failure });
    },
    onReleased: () => parts.keeper.compact(),
    wake: () => door.wake(),
    resume: (work) => door.resume(work),
  });
}

/** Creates the part that receives snapshots. */
export function newReceiver<Query, Answer>(
  options: CompleteReplicaOptions<Query, Answer>,
  opened: Opened,
  door: LoopDoor,
  parts: Neighbours,
): SnapshotReceiver {
  const { clock, network, stateMachine } = options;
  const { node, store } = opened;
  return new SnapshotReceiver(options, {
    node,
    clock,
    network,
    store,
    canRestore: stateMachine.snapshots !== undefined,
    onReceived: ({ snapshot: { index }, contentBytes: bytes }, peer, ms) =>
      parts.events.emit({ kind: "snapshot-received", peer, index, bytes, ms }),
    onRestored: (index, ms) => parts.events.emit({ kind: "snapshot-restored", index, ms }),
    onRefused: (from, error) => parts.events.refuse(from, error),
    onStorageFailed: (error) => door.fail(failureOf("storage_failed", error)),
    wake: () => door.wake(),
    resume: (work) => door.resume(work),
  });
}

function interrupt(interlude: Interlude, door: LoopDoor, parts: Neighbours): void {
  parts.applyQueue.interrupt(interlude);
  door.wake();
}
