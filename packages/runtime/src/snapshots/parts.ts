import type { LogIndex, Message } from "@quorate/core";
import { encodeMembers, type MemberTable } from "@quorate/wire";
import type { CoreOf } from "../api/core.ts";
import type { Entries, ReplicaBase } from "../base/resources.ts";
import type { NetworkParts } from "../network/parts.ts";
import { keptWithinMemory } from "../options/memory.ts";
import type { StateParts } from "../state/parts.ts";
import { SnapshotReceiver } from "./receiver.ts";
import { isInstall, SnapshotSender, type SnapshotWitnesses } from "./sender.ts";
import { Snapshotter } from "./snapshotter.ts";

type Base = ReplicaBase<CoreOf<"snapshots">>;

interface Earlier {
  readonly network: NetworkParts;
  readonly state: StateParts;
}

/** What snapshots need of the rooms that are built after them. */
export interface SnapshotHooks {
  /** Returns the members at the applied index. */
  readonly table: () => MemberTable;
  /** Whether the disk has room to keep entries for a follower that is being sent a snapshot. */
  readonly isDiskRoomy: () => boolean;
  /** Called when more of a snapshot has been written. */
  readonly onProgress: () => void;
  readonly witnesses: () => SnapshotWitnesses;
}

/** Takes, sends and receives snapshots, and compacts the log. */
export class SnapshotParts {
  readonly snapshotter: Snapshotter;
  readonly sender: SnapshotSender;
  readonly receiver: SnapshotReceiver;

  constructor(base: Base, earlier: Earlier, hooks: SnapshotHooks, read: Entries) {
    this.snapshotter = this.#newSnapshotter(base, earlier, hooks, read);
    this.sender = this.#newSender(base, earlier, hooks);
    this.receiver = newReceiver(base);
  }

  /** Starts a transfer for each `install-snapshot` among `messages`, and returns the other messages. */
  sendInstalls(messages: readonly Message[]): readonly Message[] {
    return messages.some(isInstall) ? this.sender.sendInstalls(messages) : messages;
  }

  onApplied(index: LogIndex): void {
    this.receiver.onApplied(index);
    this.snapshotter.onApplied();
  }

  stop(): Promise<unknown> {
    return Promise.all([this.snapshotter.stop(), this.sender.stop(), this.receiver.stop()]);
  }

  #newSnapshotter(
    base: Base,
    { state }: Earlier,
    hooks: SnapshotHooks,
    read: Entries,
  ): Snapshotter {
    const { options, node, log, store, loop, events, background } = base;
    const { clock, random, stateMachine } = options;
    return new Snapshotter(
      keptWithinMemory(options),
      {
        node,
        clock,
        random,
        stateMachine,
        store,
        log,
        background,
        members: () => encodeMembers(hooks.table()),
        interrupt: state.interrupt,
        dropsFirstEntry: options.instance !== undefined,
        witnesses: hooks.witnesses,
        neededIndex: () => this.sender.neededIndex,
        sentBytes: () => (hooks.isDiskRoomy() ? this.sender.sentBytes : 0),
        isFounding: () =>
          hooks.table().members.every(({ incarnation }) => incarnation === undefined),
        onProgress: hooks.onProgress,
        onTaken: ({ snapshot: { index }, contentBytes: bytes }, ms) => {
          // Wake an idle group, because only a tick measures how much memory the snapshot has freed.
          loop.stir();
          events.emit({ kind: "snapshot-taken", index, bytes, ms });
        },
        onFailed: (error) => events.emit({ kind: "snapshot-failed", error }),
        onStorageFailed: loop.onStorageFailed,
        resume: loop.resume,
      },
      read,
    );
  }

  #newSender(
    base: Base,
    { network: { contacts }, state }: Earlier,
    hooks: SnapshotHooks,
  ): SnapshotSender {
    const { options, node, store, loop, events, background } = base;
    const { clock, random, network, stateMachine } = options;
    return new SnapshotSender(options, {
      node,
      clock,
      random,
      network,
      store,
      stateMachine,
      members: () => encodeMembers(hooks.table()),
      interrupt: state.interrupt,
      background,
      electionTimeoutMs: options.tickMs * options.electionTimeoutTicks,
      witnesses: hooks.witnesses,
      silentMs: (peer) => contacts.silentMs(peer),
      onSent: (peer, index, ms) => events.emit({ kind: "snapshot-sent", peer, index, ms }),
      onGivenUp: (peer, failure) => {
        // A damaged snapshot is of no use to anybody, so a new one is taken to replace it.
        if (failure.code === "corrupt") this.snapshotter.need();
        events.emit({ kind: "snapshot-given-up", peer, error: failure });
      },
      onReleased: () => this.snapshotter.compact(),
      wake: loop.wake,
      resume: loop.resume,
    });
  }
}

function newReceiver({ options, node, store, loop, events, background }: Base): SnapshotReceiver {
  const { clock, network, stateMachine } = options;
  return new SnapshotReceiver(options, {
    node,
    clock,
    network,
    store,
    background,
    isWitness: options.isWitness,
    canRestore: stateMachine.snapshots !== undefined,
    onReceived: ({ snapshot: { index }, contentBytes: bytes }, peer, ms) =>
      events.emit({ kind: "snapshot-received", peer, index, bytes, ms }),
    onRestored: (index, ms) => events.emit({ kind: "snapshot-restored", index, ms }),
    onRefused: (from, error) => events.refuse(from, error),
    onStorageFailed: loop.onStorageFailed,
    wake: loop.wake,
    resume: loop.resume,
  });
}
