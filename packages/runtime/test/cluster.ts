import { assert, type NodeId, RaftError, type RaftNode } from "@quorate/core";
import {
  type Answered,
  type Applied,
  openReplica,
  type OverwritingBuffers,
  type ReadOptions,
  type Replica,
  type ReplicaEvent,
  type ReplicaOptions,
} from "@quorate/runtime";
import { SeededRandom } from "@quorate/runtime/testing";
import { MemoryDisk } from "@quorate/wal/testing";
import type { Components } from "../src/loop/components.ts";
import { HoldingDisk } from "./holding-disk.ts";
import { bytesOf, Journal, type JournalQuery, textOf } from "./journal.ts";
import { Links } from "./links.ts";
import { MemoryGroup, type MemoryProcess, replicaOptionsOf } from "./memory-group.ts";
import type { ProcessClock } from "./process-clock.ts";
import { componentsOf } from "./components.ts";

// A `Cluster` is the `MemoryGroup` of plain replicas. Its `links` lose, hold or delay single messages.
//
// Do not wire the components of a replica together in a test. Either test one component alone over `fakeComponents`, or
// open a real replica. For what the interface of a replica can neither show nor cause, each member has the
// replica's components in `components`, and its core in `raft`.

/** What a test may choose about its replicas. */
export type ClusterOptions = Partial<ReplicaOptions<JournalQuery, readonly string[]>> & {
  /** The member is a witness, so its journal stays empty. */
  readonly witness?: true;
};

/** How a call ended, or that it has not. */
export type Ending<T> =
  | { readonly kind: "pending" }
  | { readonly kind: "resolved"; readonly value: T }
  | { readonly kind: "rejected"; readonly error: unknown };

/** A call that a test watches. */
export class Watched<T> {
  ending: Ending<T> = { kind: "pending" };

  constructor(promise: Promise<T>) {
    promise.then(
      (value) => (this.ending = { kind: "resolved", value }),
      (error: unknown) => (this.ending = { kind: "rejected", error }),
    );
  }

  get isSettled(): boolean {
    return this.ending.kind !== "pending";
  }

  /** The code of the `RaftError` that it was rejected with, or what else became of it. */
  get code(): string {
    if (this.ending.kind !== "rejected") return this.ending.kind;
    return this.ending.error instanceof RaftError ? this.ending.error.code : "other";
  }

  get error(): RaftError {
    assert(this.ending.kind === "rejected", "the call was rejected");
    assert(this.ending.error instanceof RaftError, "by a RaftError");
    return this.ending.error;
  }

  get value(): T {
    assert(this.ending.kind === "resolved", `the call succeeded: ${this.code}`);
    return this.ending.value;
  }
}

/** One member of a cluster: all that it is made of, for tests to look at and to meddle with. */
export interface Member {
  readonly id: NodeId;
  readonly replica: Replica<JournalQuery, readonly string[]>;
  readonly journal: Journal;
  readonly memory: MemoryDisk;
  readonly disk: HoldingDisk;
  readonly buffers: OverwritingBuffers;
  readonly events: ReplicaEvent[];
  readonly clock: ProcessClock;
  /** The replica's own components and its core, for what its interface can neither show nor cause. */
  readonly components: Components;
  readonly raft: RaftNode;
}

type StartArgs = [memory?: MemoryDisk | undefined, options?: ClusterOptions | undefined];

/** Replicas that keep a journal, on disks whose operations a test can hold. */
export class Cluster extends MemoryGroup<Member, StartArgs> {
  readonly voters: readonly NodeId[];
  /** The disks of all runs of all members. */
  readonly disks: HoldingDisk[] = [];
  /** How long the frames take of the members that are started from now on. */
  latencyMs = 0;
  readonly links: Links = new Links();

  constructor(size: number, options: ClusterOptions = {}, stepMs = 10) {
    super((process, memory, own) => this.#open(process, memory, { ...options, ...own }), {
      close: ({ disk, replica }) => {
        disk.release();
        return replica.close();
      },
      statusOf: ({ replica }) => replica.status(),
      stepMs,
      waitMsMax: 60_000,
    });
    this.voters = Array.from({ length: size }, (_, offset) => offset + 1);
  }

  /** A cluster whose members all run, and one of which leads, ready for reads. */
  static async ready(size: number, options: ClusterOptions = {}): Promise<Cluster> {
    const cluster = new Cluster(size, options);
    for (const id of cluster.voters) await cluster.start(id);
    await cluster.untilLed();
    // The leader records what its members' logs are called; tests begin after that.
    await cluster.run(1500);
    return cluster;
  }

  /** Starts `ids`, has node 1 elected, and waits until all have applied its record of the founders. */
  async found(ids: readonly NodeId[] = this.voters): Promise<void> {
    for (const id of ids) {
      await this.start(id, undefined, { leadsFirst: id === 1, leadsAlone: true });
    }
    await this.until(() => this.nodes.every(({ raft }) => raft.confIndex > 0));
    assert(this.leader.id === 1, "node 1 has won the first election");
  }

  /** All members but `member`. */
  others(member: Member): readonly Member[] {
    return this.nodes.filter((other) => other !== member);
  }

  /** Lets time pass until all `calls` have settled, and fails if that takes more than `ms`. */
  untilSettled(calls: readonly Watched<unknown>[], ms = 30_000): Promise<void> {
    return this.within(ms, () => calls.every(({ isSettled }) => isSettled));
  }

  /**
   * Starts `id` on `memory` or an empty disk. It does not yield to the event loop, so a test sees the replica's first
   * steps.
   */
  override start(id: NodeId, ...args: StartArgs): Promise<Member> {
    return this.launch(id, ...args);
  }

  /** Proposes `text` on a member and watches what becomes of it. */
  propose(member: Member, text: string, timeoutMs?: number): Watched<Applied> {
    return new Watched(member.replica.propose(bytesOf(text), { timeoutMs }));
  }

  /** Proposes `text` and waits for its result, as text. */
  async write(member: Member, text: string): Promise<string> {
    const call = this.propose(member, text);
    await this.until(() => call.isSettled);
    return textOf(call.value.result);
  }

  /** Asks a member for its commands and watches what becomes of it. */
  ask(member: Member, options: ReadOptions = {}): Watched<Answered<readonly string[]>> {
    return new Watched(member.replica.read("all", options));
  }

  /** Asks a member for its commands and waits for the answer. */
  async read(member: Member, options: ReadOptions = {}): Promise<readonly string[]> {
    const call = this.ask(member, options);
    await this.until(() => call.isSettled);
    return call.value.answer;
  }

  /** Closes every member and checks that nothing is left running. */
  async close(): Promise<void> {
    for (const { journal, disk } of this.nodes) {
      disk.release();
      journal.holdsApplies = false;
      journal.release();
    }
    const closing = this.nodes.map(({ replica }) => replica.close());
    await this.settle();
    for (const { journal } of this.nodes) journal.release();
    await Promise.all(closing);
    await this.settle();
    assert(this.clock.timerCount === 0, "a closed replica leaves no timer");
    for (const { disk } of this.nodes) {
      assert(disk.openFileCount === 0, "a closed replica leaves no open file");
    }
  }

  async #open(
    process: MemoryProcess,
    given: MemoryDisk | undefined,
    options: ClusterOptions,
  ): Promise<Member> {
    const { id, serial, clock, buffers, disks } = process;
    const memory = (disks.main = given ?? new MemoryDisk({ delaysRemovals: true }));
    const journal = new Journal();
    const disk = new HoldingDisk(memory);
    this.disks.push(disk);
    const ports = replicaOptionsOf(process);
    const { latencyMs } = this;
    const send = (to: NodeId, chunks: readonly Uint8Array[]): boolean => {
      const copies = chunks.map((chunk) => chunk.slice());
      ports.clock.setTimer(latencyMs, () => ports.network.send(to, copies));
      return true;
    };
    const network = latencyMs === 0 ? ports.network : { ...ports.network, send };
    const replica = await openReplica<JournalQuery, readonly string[]>({
      ...ports,
      network: this.links.around(network, id, clock),
      voters: this.voters,
      // The types know a witness only by an overload of its own.
      stateMachine: options.witness === true ? (undefined as never) : journal,
      disk,
      random: new SeededRandom(id * 1000 + serial - 1),
      segmentBytes: 16 * 1024,
      // A member that crashes would wait for ever on a clock that stands still.
      handOverTimeoutMs: 0,
      ...options,
    });
    const events: ReplicaEvent[] = [];
    replica.subscribe((event) => events.push(event));
    const components = componentsOf(replica);
    return {
      id,
      replica,
      journal,
      memory,
      disk,
      buffers,
      events,
      clock,
      components,
      raft: components.node,
    };
  }
}
