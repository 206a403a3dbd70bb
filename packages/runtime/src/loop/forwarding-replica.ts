import type { NodeId } from "@quorate/core";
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
import { innerOf, setInner } from "../inner/replica.ts";

/**
 * A replica that passes everything on to another one. A wrapper extends it, and overrides what it does
 * differently.
 */
export abstract class ForwardingReplica<Query, Answer> implements Replica<Query, Answer> {
  abstract readonly members: ReplicaMembers;
  #replica!: Replica<Query, Answer>;

  /** A wrapper whose replica changes passes none, has its own inner interface, and calls `forwardTo`. */
  constructor(replica?: Replica<Query, Answer>) {
    if (replica === undefined) return;
    this.#replica = replica;
    setInner(this, innerOf(replica));
  }

  forwardTo(replica: Replica<Query, Answer>): void {
    this.#replica = replica;
  }

  get id(): NodeId {
    return this.#replica.id;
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

  transferLeadership(to?: NodeId, options?: CallOptions): Promise<NodeId> {
    return this.#replica.transferLeadership(to, options);
  }

  forgetLeader(): NodeId {
    return this.#replica.forgetLeader();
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

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
