// This file creates the parts of `snapshots/`, and connects them to the other parts.
import { encodeMembers } from "@quorate/wire";
import type { Background } from "../api/background.ts";
import { failureOf } from "../api/failure.ts";
import type { Reads } from "../calls/reads.ts";
import { Backups } from "../disk/backups.ts";
import type { DiskGuard } from "../disk/guard.ts";
import type { Members } from "../members/members.ts";
import type { Events } from "../observe/events.ts";
import type { Observer } from "../observe/observer.ts";
import { keptWithinMemory } from "../options/memory.ts";
import { SnapshotReceiver } from "../snapshots/receiver.ts";
import { SnapshotSender } from "../snapshots/sender.ts";
import { Snapshotter } from "../snapshots/snapshotter.ts";
import type { ExclusiveTask } from "../state/apply-queue.ts";
import type { Entries } from "./opened.ts";
import type { IdleGroup } from "../time/idle-group.ts";
import type { Wiring } from "./wiring.ts";

interface Neighbours {
  readonly reads: Pick<Reads<never, unknown>, "submit">;
  readonly snapshotter: Snapshotter;
  readonly sender: SnapshotSender;
  readonly diskGuard: DiskGuard;
  readonly background: Background;
  readonly observer: Observer;
  readonly events: Events;
  readonly members: Members;
  readonly idleGroup: IdleGroup | undefined;
  interrupt(task: ExclusiveTask): void;
}

/** Creates the part that takes snapshots and compacts the log. */
export function newSnapshotter<Query, Answer>(
  { options, opened, loop, parts }: Wiring<Query, Answer, Neighbours>,
  read: Entries,
): Snapshotter {
  const { clock, random, stateMachine } = options;
  const { node, log, store } = opened;
  return new Snapshotter(
    keptWithinMemory(options),
    {
      node,
      clock,
      random,
      stateMachine,
      store,
      log,
      background: parts.background,
      members: () => encodeMembers(parts.members.membership.table),
      interrupt: (task) => parts.interrupt(task),
      dropsFirstEntry: options.instance !== undefined,
      neededIndex: () => parts.sender.neededIndex,
      sentBytes: () => (parts.diskGuard.isRoomy ? parts.sender.sentBytes : 0),
      isFounding: () =>
        parts.members.membership.table.members.every(
          ({ incarnation }) => incarnation === undefined,
        ),
      onProgress: () => parts.diskGuard.onSnapshotProgress(),
      onTaken: ({ snapshot: { index }, contentBytes: bytes }, ms) => {
        // Wake an idle group, because only a tick measures how much memory the snapshot has freed.
        parts.idleGroup?.stir();
        parts.events.emit({ kind: "snapshot-taken", index, bytes, ms });
      },
      onFailed: (error) => parts.events.emit({ kind: "snapshot-failed", error }),
      onStorageFailed: (error) => loop.fail(failureOf("storage_failed", error)),
      resume: (work) => loop.resume(work),
    },
    read,
  );
}

/**
 * Creates the part that sends snapshots to members which need entries that the log no longer has.
 */
export function newSender<Query, Answer>({
  options,
  opened,
  loop,
  parts,
}: Wiring<Query, Answer, Neighbours>): SnapshotSender {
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
    interrupt: (task) => parts.interrupt(task),
    background: parts.background,
    electionTimeoutMs: options.tickMs * options.electionTimeoutTicks,
    silentMs: (peer) => parts.observer.contacts.silentMs(peer),
    onSent: (peer, index, ms) => parts.events.emit({ kind: "snapshot-sent", peer, index, ms }),
    onGivenUp: (peer, failure) => {
      // A damaged snapshot is of no use to anybody, so a new one is taken to replace it.
      if (failure.code === "corrupt") parts.snapshotter.need();
      parts.events.emit({ kind: "snapshot-given-up", peer, error: failure });
    },
    onReleased: () => parts.snapshotter.compact(),
    wake: () => loop.wake(),
    resume: (work) => loop.resume(work),
  });
}

/** Creates the part that stores the snapshots which a leader sends. */
export function newReceiver<Query, Answer>({
  options,
  opened,
  loop,
  parts,
}: Wiring<Query, Answer, Neighbours>): SnapshotReceiver {
  const { clock, network, stateMachine } = options;
  const { node, store } = opened;
  return new SnapshotReceiver(options, {
    node,
    clock,
    network,
    store,
    task: parts.background.task("receive-snapshot"),
    canRestore: stateMachine.snapshots !== undefined,
    onReceived: ({ snapshot: { index }, contentBytes: bytes }, peer, ms) =>
      parts.events.emit({ kind: "snapshot-received", peer, index, bytes, ms }),
    onRestored: (index, ms) => parts.events.emit({ kind: "snapshot-restored", index, ms }),
    onRefused: (from, error) => parts.events.refuse(from, error),
    onStorageFailed: (error) => loop.fail(failureOf("storage_failed", error)),
    wake: () => loop.wake(),
    resume: (work) => loop.resume(work),
  });
}

/** Creates the part that writes backups of the state. */
export function newBackups<Query, Answer>({
  options,
  opened,
  loop,
  parts,
}: Wiring<Query, Answer, Neighbours>): Backups {
  const { clock, random, clusterId, callTimeoutMs } = options;
  const { node, log, store } = opened;
  return new Backups({
    node,
    clock,
    random,
    store,
    owner: { identity: { clusterId, nodeId: node.id }, incarnation: log.incarnation },
    snapshots: options.stateMachine.snapshots,
    members: () => encodeMembers(parts.members.membership.table),
    interrupt: (task) => parts.interrupt(task),
    refusalOf: (call) => loop.refusalOf(call),
    read: (query, call) => parts.reads.submit(query, call, call.timeoutMs ?? callTimeoutMs),
    takeSnapshot: () => parts.snapshotter.take(),
  });
}
