import { type Entry, none, type Ticks } from "@quorate/core";
import type { Append } from "@quorate/wal";
import type { CoreOf } from "../api/core.ts";
import type { ReplicaBase } from "../base/resources.ts";
import type { NetworkParts } from "../network/parts.ts";
import type { SnapshotParts } from "../snapshots/parts.ts";
import { CommandBuffers } from "../state/command-buffers.ts";
import type { StateParts } from "../state/parts.ts";
import { Backups, type BackupsDeps } from "./backups.ts";
import { DiskBudget } from "./budget.ts";
import { DiskGuard } from "./guard.ts";
import { LogReader } from "./log-reader.ts";
import { DiskQueue } from "./queue.ts";

type Base = ReplicaBase<CoreOf<"disk">>;

interface Earlier {
  readonly network: NetworkParts;
  readonly state: StateParts;
  readonly snapshots: SnapshotParts;
}

/** How writes are measured. Each measurement returns a promise that settles as its `write` does. */
export interface DiskHooks {
  /** Measures one attempt to write, for this voter's health. */
  readonly timed: (write: Promise<void>) => Promise<void>;
  /** Measures a write for the replica's observer, if there is one. */
  readonly instrumentation:
    | { persist(append: Append, write: Promise<void>): Promise<void> }
    | undefined;
}

/** Writes entries to the log, drops old ones from memory, and reads those from the disk again. */
export class DiskParts {
  readonly guard: DiskGuard;
  readonly queue: DiskQueue;
  readonly reader: LogReader;
  /** Present only if the state machine keeps no commands, and the platform can free buffers. */
  readonly buffers: CommandBuffers | undefined;
  readonly #base: Base;

  constructor(base: Base, earlier: Earlier, hooks: DiskHooks) {
    this.guard = newGuard(base, earlier.snapshots, hooks);
    this.queue = newQueue(base, this.guard, hooks);
    this.reader = newReader(base, earlier);
    this.buffers = newBuffers(base, this.reader);
    this.#base = base;
  }

  get needsTicks(): boolean {
    return this.guard.isFull || this.reader.needsTicks;
  }

  /** Starts to write what is queued. The messages with the same entries must have been sent. */
  flush(): void {
    this.buffers?.sweep();
    this.queue.flush();
    if (!this.queue.hasQueued) this.#base.runs.forget();
  }

  /** A snapshot replaces the log. */
  onInstall(): void {
    this.reader.onInstall();
    this.buffers?.giveUp();
  }

  onEntriesApplied(entries: readonly Entry[], results: readonly (Uint8Array | undefined)[]): void {
    this.reader.onEntriesApplied(entries);
    this.buffers?.onResults(results);
    // `keepsCommands` can change: the store stops reporting false once a program has patched its `apply`.
    if (this.#base.options.stateMachine.keepsCommands !== false) this.buffers?.giveUp();
  }

  onTicks(count: Ticks): void {
    this.guard.onTicks(count);
    this.reader.onTicks();
  }

  stop(): Promise<unknown> {
    return Promise.all([this.guard.stop(), this.queue.stop(), this.reader.stop()]);
  }
}

/** Creates the part that writes backups. It guards the state machine, so it is built before the rooms. */
export function newBackups(
  { options, node, log, store, loop }: ReplicaBase,
  hooks: Pick<BackupsDeps, "members" | "interrupt" | "read" | "takeSnapshot">,
): Backups {
  const { clock, random, clusterId, stateMachine } = options;
  const owner = { identity: { clusterId, nodeId: node.id }, incarnation: log.incarnation };
  const { snapshots } = stateMachine;
  return new Backups({
    node,
    clock,
    random,
    store,
    owner,
    snapshots,
    refusalOf: loop.refusalOf,
    ...hooks,
  });
}

function newQueue(
  { options, runs, loop }: Base,
  guard: DiskGuard,
  { instrumentation }: DiskHooks,
): DiskQueue {
  const { clock, diskFullRetryMs } = options;
  return new DiskQueue(clock, diskFullRetryMs, {
    append: ({ entries, hardState, reset }) => {
      const append = { entries, hardState, reset, records: runs.recordsOf(entries) };
      const write = guard.append(append);
      return instrumentation?.persist(append, write) ?? write;
    },
    onPersisted: loop.onPersisted,
    onFailed: loop.onStorageFailed,
    resume: loop.resumeAtOnce,
  });
}

function newReader(base: Base, { network, state, snapshots }: Earlier): LogReader {
  const { options, node, log, loop, background } = base;
  return new LogReader(options.logTailBytes, {
    node,
    log,
    task: background.task("read-log"),
    send: (append) => {
      network.frameSender.add([append]);
      loop.wake();
    },
    apply: (entries) => {
      state.queue.push(entries);
      loop.wake();
    },
    onGone: () => {
      snapshots.snapshotter.followDisk();
      loop.wake();
    },
    onFailed: loop.onStorageFailed,
    resume: loop.resume,
  });
}

function newBuffers({ options, node }: Base, logReader: LogReader): CommandBuffers | undefined {
  const { buffers: port, stateMachine } = options;
  if (port === undefined || stateMachine.keepsCommands !== false) return undefined;
  return new CommandBuffers({ node, port, isReading: () => logReader.isReading });
}

function newGuard(base: Base, snapshots: SnapshotParts, hooks: DiskHooks): DiskGuard {
  const { options, node, log, store, reserve, loop, events, background } = base;
  const guard = new DiskGuard(options, {
    log,
    reserve,
    background,
    budget: newBudget(base, snapshots),
    append: (append, how) => hooks.timed(log.append(append, how)),
    compact: (extent) => snapshots.snapshotter.freeSpace(extent),
    isAlone: () => node.status().voters.length < 2,
    isLoyal: () => {
      const { role, leader, electionElapsedTicks } = node.status();
      const isFollowing = role === "follower" && leader !== none;
      return isFollowing && electionElapsedTicks < options.electionTimeoutTicks;
    },
    unfinishedBytes: () => store.unfinishedBytes,
    isStoring: () => snapshots.snapshotter.isBusy || snapshots.receiver.receiving !== undefined,
    isFeeding: () => snapshots.sender.sending.some(({ ackedBytes }) => ackedBytes > 0),
    isOutOfFiles: async () => (await options.disk.isOutOfFiles?.()) ?? false,
    onFull: loop.onFull,
    onRecovered: loop.onRecovered,
    onStorageFailed: loop.onStorageFailed,
    resume: loop.resume,
  });
  events.subscribe((event) => guard.observe(event));
  return guard;
}

function newBudget(base: Base, snapshots: SnapshotParts): DiskBudget | undefined {
  const { options, log, store, reserve } = base;
  const { disk, segmentBytes, stateMachine } = options;
  const freeBytes = disk.freeBytes?.bind(disk);
  if (freeBytes === undefined || segmentBytes !== undefined) return undefined;
  return new DiskBudget({
    log,
    store,
    reserve,
    freeBytes,
    isBusy: () => snapshots.snapshotter.isBusy,
    growthBytes: () =>
      stateMachine.snapshots?.kind === "memory"
        ? snapshots.snapshotter.bytesAfter(store.newest?.snapshot.index ?? none)
        : 0,
  });
}
