import { assert, type NodeId } from "@quorate/core";
import {
  frameBytesMaxDefault,
  type Network,
  OverwritingBuffers,
  type ReplicaStatus,
} from "@quorate/runtime";
import { LoopbackHub, ManualClock, SeededRandom } from "@quorate/runtime/testing";
import type { MemoryDisk } from "@quorate/wal/testing";
import { MemoryDisks } from "./memory-disks.ts";
import { ProcessClock } from "./process-clock.ts";
import { promiseJobsDone } from "./promise-jobs.ts";

// A `MemoryGroup` takes the function that opens a node, and gives that function a clock, a network, random
// numbers and directories. `Members`, in the tests of the store, is a short example. Only tests of the
// core, or of one component over a bare core, deliver messages themselves.
//
// - Start or restart a node with `start`, or with `launch` if no time may pass.
// - End a node with `stop` in good order, with `kill` as by SIGKILL, or with `crash` as by a power failure.
// - Pause a process with `clockOf(id).pause()` or `.block(ms)`.
// - Give a process a wrong clock with `clockOf(id).setRate(rate)`, `.setWall(ms)` or `.suspend()`.
// - Partition the network or lose frames with `hub.cut`, `hub.isolate` and `hub.meddle`.
// - Let time pass with `run(ms)`, `until(condition)`, `done(promise)` or `untilLed()`. `settle()` runs only
//   what needs no time.

/** What a node is opened on. Each start of a node has a new process. */
export interface MemoryProcess {
  readonly id: NodeId;
  /** Counts the processes of the group, from 1. */
  readonly serial: number;
  readonly clock: ProcessClock;
  readonly network: Network;
  readonly random: SeededRandom;
  /** Overwrites the commands of a state machine that keeps none, once the replica is done with them. */
  readonly buffers: OverwritingBuffers;
  /** What the previous process of this node has left. */
  readonly disks: MemoryDisks;
}

/** How a group treats its nodes, and how its time passes. */
export interface MemoryGroupOptions<Node> {
  /** Closes a node in good order. `stop` and `crash` need this. */
  readonly close?: (node: Node) => Promise<unknown>;
  /** The status of a node, for `leader`, `followers` and `untilLed`. They ignore a node without one. */
  readonly statusOf?: (node: Node) => ReplicaStatus | undefined;
  /** The clock of another group, if both are to share their time. */
  readonly clock?: ManualClock | undefined;
  /** Groups with different seeds draw different random numbers. The default is 0. */
  readonly seed?: number;
  /** How much time passes in one step. The default is 10 ms. */
  readonly stepMs?: number;
  /** After how much virtual time `until` and `done` fail. The default is five minutes. */
  readonly waitMsMax?: number;
  /**
   * Whether a wait may end after any iteration of the event loop, with frames under way. By default the group settles
   * first.
   */
  readonly checksEveryTurn?: boolean;
}

/**
 * A group in one thread, with disks in memory and a clock that moves only while a test waits. The function
 * that opens a node decides what a node is: a replica, a member of a store, an instance or a host.
 */
export class MemoryGroup<Node, Args extends readonly unknown[] = []> {
  readonly clock: ManualClock;
  /** The network, where a test cuts links and loses or repeats frames. */
  readonly hub: LoopbackHub;
  readonly #open: (process: MemoryProcess, ...args: Args) => Node | Promise<Node>;
  readonly #options: MemoryGroupOptions<Node>;
  readonly #stepMs: number;
  readonly #nodes = new Map<NodeId, Node>();
  readonly #clocks = new Map<NodeId, ProcessClock>();
  readonly #disks = new Map<NodeId, MemoryDisks>();
  #processCount = 0;

  constructor(
    open: (process: MemoryProcess, ...args: Args) => Node | Promise<Node>,
    options: MemoryGroupOptions<Node> = {},
  ) {
    this.clock = options.clock ?? new ManualClock();
    this.hub = new LoopbackHub(this.clock);
    this.hub.frameBytesMax = frameBytesMaxDefault;
    this.#open = open;
    this.#options = options;
    this.#stepMs = options.stepMs ?? 10;
  }

  /** The nodes that were opened, and have not been killed or crashed. A stopped node stays in the list. */
  get nodes(): readonly Node[] {
    return [...this.#nodes.values()];
  }

  /** The ids of `nodes`. */
  get ids(): NodeId[] {
    return [...this.#nodes.keys()];
  }

  /** The first node that believes that it leads. */
  get leader(): Node {
    const leader = this.nodes.find((node) => this.#options.statusOf?.(node)?.role === "leader");
    assert(leader !== undefined, "a node leads");
    return leader;
  }

  /** The nodes that do not lead. */
  get followers(): readonly Node[] {
    return this.nodes.filter((node) => {
      const status = this.#options.statusOf?.(node);
      return status !== undefined && status.role !== "leader";
    });
  }

  node(id: NodeId): Node {
    return ofStarted(this.#nodes, id);
  }

  /** The clock of the latest process of `id`, with which a test pauses that process. */
  clockOf(id: NodeId): ProcessClock {
    return ofStarted(this.#clocks, id);
  }

  /** The directories that `id` runs on, or that its next process will find. */
  disksOf(id: NodeId): MemoryDisks {
    return ofStarted(this.#disks, id);
  }

  /** Opens `id` in a new process, and lets no time pass. A node that opens synchronously is there at once. */
  launch(id: NodeId, ...args: Args): Promise<Node> {
    const serial = ++this.#processCount;
    const clock = new ProcessClock(this.clock);
    const buffers = new OverwritingBuffers();
    buffers.detaches = serial % 2 === 0;
    // The network stands for the one over TCP, whose pieces have frames of their own.
    const likeTcp = { carriesPieces: () => true, ...this.hub.network(id) };
    const network = dispatchedBy(clock, holdingChunks(buffers, likeTcp));
    const random = new SeededRandom(1000 * (this.#options.seed ?? 0) + serial);
    const disks = this.#disks.get(id) ?? new MemoryDisks();
    this.#clocks.set(id, clock);
    this.#disks.set(id, disks);
    const keep = (node: Node): Node => {
      this.#nodes.set(id, node);
      return node;
    };
    const opened = this.#open({ id, serial, clock, network, random, buffers, disks }, ...args);
    return opened instanceof Promise ? opened.then(keep) : Promise.resolve(keep(opened));
  }

  /** Stops `id` if it runs, and lets time pass until it is open in a new process. */
  async start(id: NodeId, ...args: Args): Promise<Node> {
    if (this.#nodes.has(id)) await this.stop(id);
    return this.done(this.launch(id, ...args));
  }

  /** Closes these nodes at the same time, and lets time pass until all are closed. */
  async stop(...ids: readonly NodeId[]): Promise<void> {
    await this.done(Promise.all(ids.map((id) => this.#close(this.node(id)))));
  }

  /** Ends `id` as SIGKILL would. Its directories keep all that it has written, and are returned. */
  kill(id: NodeId): MemoryDisks {
    this.clockOf(id).kill();
    return this.#end(id, (disk) => disk.afterKill());
  }

  /**
   * Ends `id` as a power failure would, and returns its main directory with what was synced, and of the rest
   * what `survives`. The node is then closed without disk and network, so that its calls and timers end.
   */
  async crash(id: NodeId, survives: () => boolean = () => false): Promise<MemoryDisk> {
    const node = this.node(id);
    const { main } = this.#end(id, (disk) => {
      const left = disk.afterPowerLoss(survives);
      disk.intercept = () => "kill-before";
      return left;
    });
    await this.#close(node);
    return main;
  }

  /** Lets the next process of `id` start without data. */
  wipe(id: NodeId): void {
    this.#disks.delete(id);
  }

  /** Runs everything that needs no time to pass. */
  async settle(): Promise<void> {
    do {
      this.clock.runDeferred();
      await promiseJobsDone();
    } while (this.clock.hasDeferred);
  }

  /** Lets `ms` pass. */
  async run(ms: number, stepMs: number = this.#stepMs): Promise<void> {
    const endMs = this.clock.now() + ms;
    await this.#advance(endMs, stepMs, () => this.clock.now() >= endMs);
  }

  /** Lets time pass until `condition` holds. */
  until(condition: () => boolean, stepMs?: number): Promise<void> {
    return this.within(this.#options.waitMsMax ?? 300_000, condition, stepMs);
  }

  /** Lets time pass until `condition` holds, and fails if that takes more than `ms`. */
  async within(ms: number, condition: () => boolean, stepMs: number = this.#stepMs): Promise<void> {
    if (await this.#advance(this.clock.now() + ms, stepMs, condition)) return;
    throw new Error(`not within ${ms} ms of virtual time: ${condition.toString()}`);
  }

  /** Lets time pass until `work` has settled, and then settles in the same way. */
  async done<T>(work: T): Promise<Awaited<T>> {
    let isSettled = false;
    void Promise.allSettled([work]).then(() => (isSettled = true));
    await this.until(() => isSettled);
    return await work;
  }

  /** Lets time pass until the nodes agree on a leader that has applied its whole log. */
  untilLed(): Promise<void> {
    return this.until(() => {
      const statuses = this.nodes.flatMap((node) => this.#options.statusOf?.(node) ?? []);
      const leader = statuses.find(({ role }) => role === "leader");
      if (leader === undefined || leader.appliedIndex < leader.last.index) return false;
      return statuses.every(({ term, leader: id }) => term === leader.term && id === leader.id);
    });
  }

  /** Returns whether `condition` held by `endMs`. Time passes only while there is nothing else to do. */
  async #advance(endMs: number, stepMs: number, condition: () => boolean): Promise<boolean> {
    const { clock } = this;
    const { checksEveryTurn = false } = this.#options;
    for (;;) {
      await (checksEveryTurn ? promiseJobsDone() : this.settle());
      if (condition()) return true;
      if (checksEveryTurn && clock.hasDeferred) {
        clock.runDeferred();
        continue;
      }
      if (clock.now() >= endMs) return false;
      clock.advance(Math.min(stepMs, endMs - clock.now()));
    }
  }

  #close(node: Node): Promise<unknown> {
    assert(this.#options.close !== undefined, "the group knows how to close a node");
    return this.#options.close(node);
  }

  #end(id: NodeId, left: (disk: MemoryDisk) => MemoryDisk): MemoryDisks {
    const disks = this.disksOf(id).end(left);
    this.#disks.set(id, disks);
    this.#nodes.delete(id);
    this.hub.kill(id);
    return disks;
  }
}

/**
 * The options with which a replica runs on `process`. It keeps no flight record, since the megabytes of each
 * recorder would make V8 collect the whole heap every few tests.
 */
export function replicaOptionsOf({ id, clock, network, random, buffers, disks }: MemoryProcess) {
  const ports = { clock, network, random, buffers, disk: disks.main };
  return { id, clusterId: "test", flightRecorderBytes: 0, ...ports };
}

/** The options with which `id` founds a group if it is one of `founders`, and otherwise waits to be added. */
export function foundingOrJoining(id: NodeId, founders: readonly NodeId[]) {
  return founders.includes(id) ? { voters: founders } : { voters: [], join: true };
}

function ofStarted<T>(byId: ReadonlyMap<NodeId, T>, id: NodeId): T {
  const value = byId.get(id);
  assert(value !== undefined, `node ${id} was started`);
  return value;
}

/** How many frames a process sends before its network lets go of an earlier one. */
const heldFrameCount = 8;

/** Makes `network` keep the chunks of its latest frames, and throw if they change meanwhile. */
function holdingChunks(buffers: OverwritingBuffers, network: Network): Network {
  const releases: ((() => void) | undefined)[] = [];
  const send: Network["send"] = (to, chunks, onSent) => {
    if (!network.send(to, chunks, onSent)) return false;
    // A frame in one chunk is a copy.
    releases.push(chunks.length > 1 ? buffers.hold(chunks) : undefined);
    if (releases.length > heldFrameCount) releases.shift()?.();
    return true;
  };
  return { ...network, send };
}

/** Makes the events of `network` wait while the process of `clock` is paused. */
function dispatchedBy(clock: ProcessClock, network: Network): Network {
  const open: Network["open"] = (to, incarnation) =>
    network.open(
      {
        onFrame: (...args) => clock.dispatch(() => to.onFrame(...args)),
        onConnected: (...args) => clock.dispatch(() => to.onConnected(...args)),
        onDisconnected: (...args) => clock.dispatch(() => to.onDisconnected(...args)),
        onRemoved: (...args) => clock.dispatch(() => to.onRemoved(...args)),
        onPeerSeen: (...args) => clock.dispatch(() => to.onPeerSeen(...args)),
        onPeerGone: (...args) => clock.dispatch(() => to.onPeerGone?.(...args)),
        onForeignSeen: (...args) => clock.dispatch(() => to.onForeignSeen?.(...args)),
      },
      incarnation,
    );
  return { ...network, open };
}
