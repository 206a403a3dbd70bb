import {
  assert,
  confStateOf,
  type Entry,
  type HardState,
  type LogIndex,
  type Message,
  type NodeId,
  RaftNode,
  type Ready,
  snapshotAtStart,
} from "@quorate/core";
import type { Clock, Network, SnapshotOptions, StateMachine } from "@quorate/runtime";
import { SeededRandom } from "@quorate/runtime/testing";
import { openWal, type SnapshotStore, type Wal } from "@quorate/wal";
import { MemoryDisk } from "@quorate/wal/testing";
import {
  decodeBatch,
  decodeFrame,
  decodeSnapshotChunk,
  decodeSnapshotOffer,
  decodeSnapshotReceipt,
  encodeBatch,
  encodeFrame,
  type Frame,
  type FrameType,
} from "@quorate/wire";
import { ApplyQueue, type ExclusiveTask, type Restorable } from "../src/state/apply-queue.ts";
import { Snapshotter } from "../src/snapshots/snapshotter.ts";
import { validateSnapshotOptions } from "../src/options/snapshots.ts";
import { SnapshotReceiver } from "../src/snapshots/receiver.ts";
import { restoreAtStart } from "../src/snapshots/restore.ts";
import { SnapshotSender } from "../src/snapshots/sender.ts";
import { BackgroundTasks } from "../src/time/background.ts";
import { HoldingDisk } from "./holding-disk.ts";
import { bytesOf } from "./journal.ts";
import { MemoryGroup, type MemoryProcess } from "./memory-group.ts";

/** A state machine that bare nodes can host. */
export type Machine = StateMachine<null, readonly string[]> & {
  readonly commands: readonly string[];
};

/** What a bare node is opened with. */
export interface BareNodeOptions {
  readonly voters: readonly NodeId[];
  readonly machine: Machine;
  readonly memory?: MemoryDisk | undefined;
  readonly snapshots?: SnapshotOptions;
}

/** How small everything is, unless a test says otherwise. */
const small: SnapshotOptions = {
  snapshotEveryCount: 10,
  snapshotTailCount: 0,
  snapshotTailBytes: 0,
  snapshotKeepBytesMax: 0,
  snapshotChunkBytes: 16,
  snapshotWindowBytes: 64,
  snapshotStallMs: 1000,
  snapshotRetryMs: 100,
};

const members = Uint8Array.of(1, 2, 3);

/** A group of bare nodes. Each step of time is a tick for them. */
export class BareWorld extends MemoryGroup<BareNode, [BareNodeOptions]> {
  constructor() {
    super(BareNode.open, {
      close: (node) => node.close(),
      onStep: (node) => node.tick(),
      waitMsMax: 60_000,
    });
  }

  /** Runs the deferred work and only a few promise jobs, so that a fault can hit work that is half done. */
  async turn(): Promise<void> {
    this.clock.runDeferred();
    for (let turn = 0; turn < 32; turn++) await Promise.resolve();
  }
}

/**
 * A node with a log, a state machine and snapshots, and nothing else: the loop of a replica without its
 * callers.
 */
export class BareNode {
  readonly id: NodeId;
  readonly machine: Machine;
  readonly memory: MemoryDisk;
  readonly disk: HoldingDisk;
  readonly node: RaftNode;
  readonly wal: Wal;
  readonly store: SnapshotStore;
  readonly snapshotter: Snapshotter;
  readonly sender: SnapshotSender;
  readonly receiver: SnapshotReceiver;
  /** What happened, in order. */
  readonly told: string[] = [];
  failure: unknown;
  /** Whether the network has no room for a frame of this type. */
  isCongested: (type: FrameType) => boolean = () => false;
  readonly #clock: Clock;
  readonly #network: Network;
  readonly #applyQueue: ApplyQueue<null, readonly string[]>;
  #writing: Promise<void> = Promise.resolve();
  /** What no write has taken yet. */
  #hardState: HardState | undefined;
  #pumpIsDue = false;
  #isClosed = false;

  static async open(process: MemoryProcess, options: BareNodeOptions): Promise<BareNode> {
    const memory = (process.disks.main = options.memory ?? new MemoryDisk());
    const disk = new HoldingDisk(memory);
    const confState = confStateOf(options.voters);
    const opened = await openWal(disk, {
      identity: { clusterId: "test", nodeId: process.id },
      incarnation: new Uint8Array(16).fill(process.id),
      segmentBytes: 2048,
      start: { snapshot: snapshotAtStart(confState), members },
    });
    const appliedIndex = await restoreAtStart(options.machine, opened.snapshots);
    const { storage } = opened;
    const node = new RaftNode(process.id, [], { storage, seed: process.id, appliedIndex });
    const bareNode = new BareNode(process, { ...options, memory }, disk, node, opened);
    await bareNode.#network.open({
      onFrame: (from, frame) => bareNode.#event(() => bareNode.#onFrame(from, frame)),
      onConnected: (peer) => bareNode.#event(() => bareNode.sender.onConnected(peer)),
      onDisconnected: (peer) => bareNode.#event(() => bareNode.#onDisconnected(peer)),
      onRemoved: () => {},
      onPeerSeen: () => {},
    });
    bareNode.wake();
    return bareNode;
  }

  private constructor(
    process: MemoryProcess,
    options: BareNodeOptions & { readonly memory: MemoryDisk },
    disk: HoldingDisk,
    node: RaftNode,
    opened: Awaited<ReturnType<typeof openWal>>,
  ) {
    const { id, clock, network } = process;
    const { machine, memory } = options;
    this.id = id;
    this.machine = machine;
    this.memory = memory;
    this.disk = disk;
    this.node = node;
    this.wal = opened.wal;
    this.store = opened.snapshots;
    this.#clock = clock;
    this.#network = this.#newNetwork(network);
    this.#applyQueue = this.#newApplyQueue();
    const chosen = validateSnapshotOptions({ ...small, ...options.snapshots });
    const shared = {
      background: new BackgroundTasks(clock),
      node,
      clock,
      random: new SeededRandom(id * 1000 + memory.operationCount),
      network: this.#network,
      store: this.store,
      stateMachine: machine,
      members: () => members,
      interrupt: (task: ExclusiveTask) => {
        this.#applyQueue.interrupt(task);
        this.wake();
      },
      wake: () => this.wake(),
      onStorageFailed: (error: unknown) => this.#fail(error),
      resume: (work: () => void) => this.#event(work),
    };
    this.snapshotter = new Snapshotter(
      chosen,
      {
        ...shared,
        log: this.wal,
        neededIndex: () => this.sender.neededIndex,
        onTaken: ({ snapshot }) => this.told.push(`taken ${snapshot.index}`),
        onFailed: ({ code }) => this.told.push(`not taken ${code}`),
      },
      opened.storage.entries,
    );
    this.sender = new SnapshotSender(chosen, {
      ...shared,
      electionTimeoutMs: 100,
      silentMs: () => Infinity,
      onSent: (peer, index) => this.told.push(`sent ${index} to ${peer}`),
      onGivenUp: (peer, { code }) => {
        this.told.push(`given up ${peer} ${code}`);
        if (code === "corrupt") this.snapshotter.need();
      },
      onReleased: () => this.snapshotter.compact(),
    });
    this.receiver = new SnapshotReceiver(chosen, {
      ...shared,
      task: shared.background.task("receive-snapshot"),
      canRestore: machine.snapshots !== undefined,
      onRestored: (index) => this.told.push(`restored ${index}`),
      onReceived: ({ snapshot }, from) => this.told.push(`received ${snapshot.index} from ${from}`),
      onRefused: (from, { code }) => this.told.push(`refused ${from} ${code}`),
    });
  }

  /** Where the log in memory begins. */
  get firstIndex(): LogIndex {
    return this.node.status().firstIndex;
  }

  /** Does something to the node, as an event. */
  do(work: (node: RaftNode) => void): void {
    this.#event(() => work(this.node));
    this.wake();
  }

  /** Proposes commands, `from` to `to`. */
  propose(from: number, to: number): void {
    this.do((node) => {
      for (let number = from; number <= to; number++) node.propose(bytesOf(`command ${number}`));
    });
  }

  tick(): void {
    if (!this.#isClosed) this.do((node) => node.tick());
  }

  wake(): void {
    if (this.#pumpIsDue || this.#isClosed) return;
    this.#pumpIsDue = true;
    this.#clock.defer(() => this.#event(() => this.#pump()));
  }

  /** Ends all, and checks that nothing is left running. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.disk.release();
    const { snapshotter, sender, receiver } = this;
    const stops = [this.#applyQueue.stop(), snapshotter.stop(), sender.stop(), receiver.stop()];
    await Promise.all([...stops, this.#writing]);
    await Promise.allSettled([this.store.close(), this.wal.close()]);
    await this.#network.close();
    assert(this.disk.openFileCount === 0, "no file is left open");
  }

  #newNetwork(network: Network): Network {
    return {
      ...network,
      send: (to, chunks) => !this.isCongested(decodeFrame(chunks).type) && network.send(to, chunks),
    };
  }

  #newApplyQueue(): ApplyQueue<null, readonly string[]> {
    const host = {
      onEntriesApplied: (entries: readonly Entry[]) => this.snapshotter.onEntriesApplied(entries),
      onApplied: (index: LogIndex) => {
        this.node.applied(index);
        this.receiver.onApplied(index);
        this.snapshotter.onApplied();
        this.wake();
      },
      onRestored: ({ snapshot }: Restorable) => {
        this.snapshotter.onRestored(snapshot);
        this.receiver.onRestored(snapshot.index);
      },
      onFailed: (error: unknown) => this.#fail(error),
      resume: (work: () => void) => this.#event(work),
    };
    return new ApplyQueue(this.machine, host, this.node.appliedIndex);
  }

  #event(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    if (this.#isClosed) return;
    this.failure ??= error;
    this.told.push("failed");
  }

  #pump(): void {
    this.#pumpIsDue = false;
    if (this.#isClosed) return;
    this.sender.observe();
    while (this.node.hasReady) {
      const ready = this.node.ready();
      this.node.accept(ready);
      for (const message of ready.messages) this.#post(message);
      if (ready.snapshot !== undefined) {
        this.#applyQueue.install(this.receiver.restorable(ready.snapshot));
      }
      this.#applyQueue.push(ready.committed);
      this.#persist(ready);
    }
    this.#applyQueue.run();
  }

  #persist({
    number,
    entries,
    hardState,
    snapshot: reset,
    mustSync,
    messagesAfterPersist,
  }: Ready): void {
    this.#writing = this.#writing.then(async () => {
      if (this.failure !== undefined) return;
      // As in a replica, a commit index alone waits for the next write.
      if (hardState !== undefined) this.#hardState = hardState;
      try {
        if (mustSync) {
          await this.wal.append({ entries, hardState: this.#hardState, reset });
          this.#hardState = undefined;
        }
      } catch (error) {
        this.#fail(error);
        return;
      }
      this.#event(() => {
        if (this.#isClosed) return;
        this.node.persisted(number);
        for (const message of messagesAfterPersist) this.#post(message);
        this.wake();
      });
    });
  }

  #post(message: Message): void {
    if (message.kind === "install-snapshot") this.sender.send(message);
    else this.#network.send(message.to, encodeFrame("raft", encodeBatch([message])));
  }

  #onFrame(from: NodeId, { type, payload }: Frame): void {
    if (this.#isClosed) return;
    switch (type) {
      case "raft":
        for (const message of decodeBatch(payload)) this.node.step(message);
        break;
      case "snapshot-offer":
        this.receiver.onOffer(from, decodeSnapshotOffer(payload));
        break;
      case "snapshot-chunk":
        this.receiver.onChunk(from, decodeSnapshotChunk(payload));
        break;
      case "snapshot-receipt":
        this.sender.onReceipt(from, decodeSnapshotReceipt(payload));
        break;
      default:
        throw new Error(`a frame of type ${type}`);
    }
    this.wake();
  }

  #onDisconnected(peer: NodeId): void {
    this.node.reportUnreachable(peer);
    this.sender.onDisconnected(peer);
    this.wake();
  }
}
