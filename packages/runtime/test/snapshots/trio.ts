import { RaftError } from "@quorate/core";
import type { ReplicaStatus, SnapshotOptions, StateMachine } from "@quorate/runtime";
import type { LoopbackFrame } from "@quorate/runtime/testing";
import type { MemoryDisk } from "@quorate/wal/testing";
import { decodeSnapshotChunk, decodeSnapshotOffer, decodeSnapshotReceipt } from "@quorate/wire";
import { expect } from "vitest";
import { Cluster, type ClusterOptions, type Member } from "../cluster.ts";

/** A state machine that lists its commands. */
export type Machine = StateMachine<unknown, readonly string[]> & {
  readonly commands: readonly string[];
};

/** With these options, a few commands lead to a snapshot, which is sent in many chunks. */
export const smallSnapshots: ClusterOptions = {
  tickMs: 10,
  segmentBytes: 2048,
  snapshotEveryCount: 10,
  snapshotTailCount: 0,
  snapshotTailBytes: 0,
  snapshotKeepBytesMax: 0,
  snapshotChunkBytes: 16,
  snapshotWindowBytes: 64,
  snapshotStallMs: 1000,
  snapshotRetryMs: 100,
};

/** Proposes `command <from>` to `command <to>` in one iteration of the event loop. */
export function propose(cluster: Cluster, member: Member, from: number, to: number): void {
  for (let number = from; number <= to; number++) cluster.propose(member, `command ${number}`);
}

/** Runs the deferred work and only a few promise jobs, so that a fault can hit work that is half done. */
export async function turn({ clock }: Cluster): Promise<void> {
  clock.runDeferred();
  for (let job = 0; job < 32; job++) await Promise.resolve();
}

/** Returns the events of `member` that concern snapshots and failures, as text. */
export function toldBy({ events }: Member): string[] {
  return events.flatMap((event) => {
    switch (event.kind) {
      case "snapshot-taken":
        return `taken ${event.index}`;
      case "snapshot-failed":
        return `not taken ${event.error.code}`;
      case "snapshot-sent":
        return `sent ${event.index} to ${event.peer}`;
      case "snapshot-given-up":
        return `given up ${event.peer} ${event.error.code}`;
      case "snapshot-received":
        return `received ${event.index} from ${event.peer}`;
      case "snapshot-restored":
        return `restored ${event.index}`;
      case "message-refused":
        return `refused ${event.peer} ${codeOf(event.error)}`;
      case "failed":
        return `failed ${codeOf(event.error)}`;
      default:
        return [];
    }
  });
}

function codeOf(error: Error): string {
  return error instanceof RaftError ? error.code : error.message;
}

/** The nodes of a trio. */
export const voters: readonly number[] = [1, 2, 3];

/** Three replicas, the first of which leads. */
export class Trio<M extends Machine> extends Cluster {
  readonly machines = new Map<number, M>();
  readonly #newMachine: (id: number) => M;

  constructor(newMachine: (id: number) => M, snapshots: SnapshotOptions) {
    super(3, { ...smallSnapshots, ...snapshots });
    this.#newMachine = newMachine;
  }

  static async led<M extends Machine>(
    newMachine: (id: number) => M,
    snapshots: SnapshotOptions = {},
  ): Promise<Trio<M>> {
    const trio = new Trio(newMachine, snapshots);
    await trio.found();
    return trio;
  }

  /** The third cut off, and so far behind that the others have forgotten what it needs. */
  static async lagging<M extends Machine>(
    newMachine: (id: number) => M,
    snapshots: SnapshotOptions = {},
  ): Promise<Trio<M>> {
    const trio = await Trio.led(newMachine, snapshots);
    trio.hub.isolate(3);
    // Long enough for nobody to count on it any more.
    await trio.run(300);
    await trio.writeEach(1, 40);
    expect(trio.status(1).firstIndex).toBeGreaterThan(30);
    return trio;
  }

  override start(id: number, memory?: MemoryDisk, options?: ClusterOptions): Promise<Member> {
    const stateMachine = this.#newMachine(id);
    this.machines.set(id, stateMachine);
    return super.start(id, memory, { stateMachine, ...options });
  }

  status(id: number): ReplicaStatus {
    return this.node(id).replica.status();
  }

  machine(id: number): M {
    return this.machines.get(id) ?? expect.unreachable();
  }

  /** Has the first propose commands, one by one. */
  async writeEach(from: number, to: number): Promise<void> {
    for (let number = from; number <= to; number++) {
      propose(this, this.node(1), number, number);
      await this.settle();
    }
  }

  /** Waits until all have the same commands, as many as there are. */
  async untilEqual(count: number): Promise<void> {
    await this.until(() => voters.every((id) => this.machine(id).commands.length === count));
    for (const id of voters) {
      expect(this.machine(id).commands).toEqual(this.machine(1).commands);
      expect(this.status(id).failure).toBeUndefined();
    }
  }
}

/** Counts the frames of snapshots on the hub, and decides how often each is delivered. */
export class Wiretap {
  readonly offers: number[] = [];
  chunkCount = 0;
  chunkBytes = 0;
  largestChunk = 0;
  /** The most that was sent and not acknowledged. */
  inFlightMost = 0;
  readonly receipts: string[] = [];
  #sentTo = 0;
  copies: (frame: LoopbackFrame) => number = () => 1;

  constructor(cluster: Cluster) {
    cluster.hub.meddle((frame) => {
      this.#note(frame);
      return this.copies(frame);
    });
  }

  #note({ frame: { type, payload } }: LoopbackFrame): void {
    if (type === "snapshot-offer") this.offers.push(decodeSnapshotOffer(payload).streamId);
    if (type === "snapshot-chunk") {
      const { offset, data } = decodeSnapshotChunk(payload);
      this.chunkCount++;
      this.chunkBytes += data.length;
      this.largestChunk = Math.max(this.largestChunk, data.length);
      this.#sentTo = offset + data.length;
    }
    if (type === "snapshot-receipt") {
      const receipt = decodeSnapshotReceipt(payload);
      this.receipts.push(receipt.state === "refused" ? receipt.code : receipt.state);
      this.inFlightMost = Math.max(this.inFlightMost, this.#sentTo - receipt.received);
    }
  }
}
