// This file creates the parts of `disk/`, and connects them to the other parts.
import { none } from "@quorate/core";
import type { Runs } from "@quorate/wire";
import type { Background } from "../api/background.ts";
import { failureOf } from "../api/failure.ts";
import { DiskBudget } from "../disk/budget.ts";
import { DiskGuard } from "../disk/guard.ts";
import { LogReader } from "../disk/log-reader.ts";
import { DiskQueue } from "../disk/queue.ts";
import type { Leadership } from "../leadership/leadership.ts";
import type { Outbox } from "../network/outbox.ts";
import type { Events } from "../observe/events.ts";
import type { Instrumentation } from "../observe/instrumentation.ts";
import type { SnapshotReceiver } from "../snapshots/receiver.ts";
import type { SnapshotSender } from "../snapshots/sender.ts";
import type { Snapshotter } from "../snapshots/snapshotter.ts";
import type { ApplyQueue } from "../state/apply-queue.ts";
import { CommandBuffers } from "../state/command-buffers.ts";
import type { Wiring } from "./wiring.ts";

interface Neighbours {
  readonly background: Background;
  readonly runs: Runs;
  readonly diskGuard: DiskGuard;
  readonly events: Events;
  readonly outbox: Outbox;
  readonly applyQueue: Pick<ApplyQueue<never, unknown>, "push">;
  readonly leadership: Leadership;
  readonly snapshotter: Snapshotter;
  readonly sender: SnapshotSender;
  readonly receiver: SnapshotReceiver;
}

/** Creates the queue that writes to the log what the core needs to be durable. */
export function newDiskQueue<Query, Answer>(
  { options, loop, parts }: Wiring<Query, Answer, Neighbours>,
  instrumentation: Instrumentation | undefined,
): DiskQueue {
  const { clock, diskFullRetryMs } = options;
  return new DiskQueue(clock, diskFullRetryMs, {
    append: ({ entries, hardState, reset }) => {
      const append = { entries, hardState, reset, records: parts.runs.recordsOf(entries) };
      const write = parts.diskGuard.append(append);
      return instrumentation?.persist(append, write) ?? write;
    },
    onPersisted: (number, messages) => loop.onPersisted(number, messages),
    onFailed: (error) => loop.fail(failureOf("storage_failed", error)),
    resume: (work) => loop.resumeAtOnce(work),
  });
}

/** Creates the part that evicts old entries from memory, and reads them from the disk again. */
export function newLogReader<Query, Answer>({
  options,
  opened: { node, log },
  loop,
  parts,
}: Wiring<Query, Answer, Neighbours>): LogReader {
  return new LogReader(options.logTailBytes, {
    node,
    log,
    task: parts.background.task("read-log"),
    send: (append) => {
      parts.outbox.add([append]);
      loop.wake();
    },
    apply: (entries) => {
      parts.applyQueue.push(entries);
      loop.wake();
    },
    onGone: () => {
      parts.snapshotter.followDisk();
      loop.wake();
    },
    onFailed: (error) => loop.fail(failureOf("storage_failed", error)),
    resume: (work) => loop.resume(work),
  });
}

/** Creates the part that frees the buffers of evicted commands, if that is allowed. */
export function newCommandBuffers<Query, Answer>(
  { options, opened: { node } }: Wiring<Query, Answer, unknown>,
  logReader: LogReader,
): CommandBuffers | undefined {
  const { buffers: port, stateMachine } = options;
  if (port === undefined || stateMachine.keepsCommands !== false) return undefined;
  return new CommandBuffers({ node, port, isReading: () => logReader.isReading });
}

/** Creates the part that keeps the replica working on a disk that is full, or about to be. */
export function newDiskGuard<Query, Answer>(wiring: Wiring<Query, Answer, Neighbours>): DiskGuard {
  const { options, opened, loop, parts } = wiring;
  const { node, log, store, reserve } = opened;
  const guard = new DiskGuard(options, {
    log,
    reserve,
    budget: newDiskBudget(wiring),
    append: (append, how) => parts.leadership.health.disk.during(log.append(append, how)),
    compact: (extent) => parts.snapshotter.freeSpace(extent),
    isAlone: () => node.status().voters.length < 2,
    isLoyal: () => {
      const { role, leader, electionElapsedTicks } = node.status();
      const isFollowing = role === "follower" && leader !== none;
      return isFollowing && electionElapsedTicks < options.electionTimeoutTicks;
    },
    unfinishedBytes: () => store.unfinishedBytes,
    isStoring: () => parts.snapshotter.isBusy || parts.receiver.receiving !== undefined,
    isFeeding: () => parts.sender.sending.some(({ ackedBytes }) => ackedBytes > 0),
    isOutOfFiles: async () => (await options.disk.isOutOfFiles?.()) ?? false,
    onFull: () => loop.onFull(),
    onRecovered: () => loop.onRecovered(),
    onStorageFailed: (error) => loop.fail(failureOf("storage_failed", error)),
    resume: (work) => loop.resume(work),
  });
  parts.events.subscribe((event) => guard.observe(event));
  return guard;
}

function newDiskBudget<Query, Answer>({
  options,
  opened,
  parts,
}: Wiring<Query, Answer, Neighbours>): DiskBudget | undefined {
  const { disk, segmentBytes, stateMachine } = options;
  const { log, store, reserve } = opened;
  const freeBytes = disk.freeBytes?.bind(disk);
  if (freeBytes === undefined || segmentBytes !== undefined) return undefined;
  return new DiskBudget({
    log,
    store,
    reserve,
    freeBytes,
    isBusy: () => parts.snapshotter.isBusy,
    growthBytes: () =>
      stateMachine.snapshots?.kind === "memory"
        ? parts.snapshotter.bytesAfter(store.newest?.snapshot.index ?? none)
        : 0,
  });
}
