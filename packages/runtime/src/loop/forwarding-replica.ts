import type { NodeId } from "@quorate/core";
import type { Disk } from "@quorate/wal";
import type { Background } from "../api/background.ts";
import type { FileWatch } from "../api/file-watch.ts";
import type { ReplicaEvent } from "../api/replica-event.ts";
import type {
  Answered,
  Applied,
  CallOptions,
  ReadOptions,
  Replica,
  ReplicaMembers,
  SnapshotTaken,
} from "../api/replica.ts";
import type { ReplicaStatus } from "../api/status.ts";
import { backUpTo } from "../disk/backups.ts";

/**
 * A replica that passes everything on to another one. A wrapper extends it, and overrides what it does
 * differently. The compiler demands the optional members of `Replica` here too, so no wrapper can lose one.
 */
export abstract class ForwardingReplica<Query, Answer> implements Required<Replica<Query, Answer>> {
  abstract readonly members: ReplicaMembers;
  #replica!: Replica<Query, Answer>;

  /** A wrapper whose replica changes passes none, and calls `forwardTo` before it is used. */
  constructor(replica?: Replica<Query, Answer>) {
    if (replica === undefined) return;
    this.#replica = replica;
    // Functions such as `lifeOf` find what they need under registered symbols.
    for (const key of Object.getOwnPropertySymbols(replica)) {
      if (Symbol.keyFor(key)?.startsWith("quorate.") !== true) continue;
      Object.defineProperty(this, key, { value: Reflect.get(replica, key) });
    }
  }

  forwardTo(replica: Replica<Query, Answer>): void {
    this.#replica = replica;
  }

  get id(): NodeId {
    return this.#replica.id;
  }

  get background(): Background | undefined {
    return this.#replica.background;
  }

  get fileWatch(): FileWatch | undefined {
    return this.#replica.fileWatch;
  }

  get mayBeStrained(): boolean {
    return this.#replica.mayBeStrained ?? true;
  }

  propose(command: Uint8Array | string, options?: CallOptions): Promise<Applied> {
    return this.#replica.propose(command, options);
  }

  read(query: Query, options?: ReadOptions): Promise<Answered<Answer>> {
    return this.#replica.read(query, options);
  }

  snapshot(options?: CallOptions): Promise<SnapshotTaken> {
    return this.#replica.snapshot(options);
  }

  backUpTo(disk: Disk, options: CallOptions): Promise<SnapshotTaken> {
    return backUpTo(this.#replica, disk, options);
  }

  transferLeadership(to?: NodeId, options?: CallOptions): Promise<NodeId> {
    return this.#replica.transferLeadership(to, options);
  }

  async offerLeadership(to: NodeId): Promise<void> {
    await this.#replica.offerLeadership?.(to);
  }

  forgetLeader(): NodeId {
    return this.#replica.forgetLeader();
  }

  waitsForLeader(): boolean | undefined {
    return this.#replica.waitsForLeader?.();
  }

  noteOverload(refusingMs?: number): void {
    this.#replica.noteOverload?.(refusingMs);
  }

  status(): ReplicaStatus {
    return this.#replica.status();
  }

  flightRecord(): Uint8Array | undefined {
    return this.#replica.flightRecord();
  }

  subscribe(listener: (event: ReplicaEvent) => void): () => void {
    return this.#replica.subscribe(listener);
  }

  close(): Promise<void> {
    return this.#replica.close();
  }
}
