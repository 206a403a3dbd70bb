import type { NodeId } from "@quorate/core";
import {
  type Answered,
  type Applied,
  type CallOptions,
  checkCommandBytes,
  type Events,
  type InstanceLife,
  MembersCalls,
  type ReadOptions,
  type Replica,
  type ReplicaEvent,
  type ReplicaMembers,
  type ReplicaStatus,
  setInner,
  type SnapshotTaken,
} from "@quorate/runtime";
import type { KvAnswer, KvQuery } from "@quorate/store";
import type { Remote } from "../link/link.ts";
import type { RemoteFacts } from "./facts.ts";
import { type ReplicaProtocol, sentOptions } from "./protocol.ts";

/** What a replica on another thread is reached through. */
export interface RemoteReplicaDeps {
  readonly remote: Remote<ReplicaProtocol>;
  readonly facts: RemoteFacts;
  readonly commandBytesMax: number;
  readonly callTimeoutMs: number | undefined;
  readonly events: Events;
  /** This thread's copy of the state of the instance. Undefined for a fixed member. */
  readonly life: InstanceLife | undefined;
  readonly id: () => NodeId;
  readonly close: () => Promise<void>;
}

/** The replica of a member on another thread, as the application sees it. */
export class RemoteReplica implements Replica<KvQuery, KvAnswer> {
  readonly members: ReplicaMembers;
  readonly #deps: RemoteReplicaDeps;

  constructor(deps: RemoteReplicaDeps) {
    const { remote, facts, life, callTimeoutMs } = deps;
    this.#deps = deps;
    this.members = new MembersCalls({
      list: () => facts.current("members"),
      plan: (wish, { ifIndex }) => remote.ask("planMembers", [wish, ifIndex]),
      change: async (wish, options) =>
        remote.call(
          "changeMembers",
          [this.#originCount, wish, sentOptions(options)],
          options.signal,
        ),
    });
    setInner(this, { life, callTimeoutMs });
  }

  get id(): NodeId {
    return this.#deps.id();
  }

  async propose(command: Uint8Array | string, options: CallOptions = {}): Promise<Applied> {
    checkCommandBytes(command?.length, this.#deps.commandBytesMax);
    return this.#deps.remote.call(
      "propose",
      [this.#originCount, command, sentOptions(options)],
      options.signal,
    );
  }

  async read(query: KvQuery, options: ReadOptions = {}): Promise<Answered<KvAnswer>> {
    return this.#deps.remote.call(
      "readKey",
      [this.#originCount, query, sentOptions(options)],
      options.signal,
    );
  }

  async snapshot(options: CallOptions = {}): Promise<SnapshotTaken> {
    return this.#deps.remote.call(
      "snapshot",
      [this.#originCount, sentOptions(options)],
      options.signal,
    );
  }

  async transferLeadership(to?: NodeId, options: CallOptions = {}): Promise<NodeId> {
    return this.#deps.remote.call(
      "transferLeadership",
      [this.#originCount, to, sentOptions(options)],
      options.signal,
    );
  }

  forgetLeader(): NodeId {
    return this.#deps.remote.ask("forgetLeader", []);
  }

  status(): ReplicaStatus {
    return { ...this.#deps.facts.current("replicaStatus") };
  }

  flightRecord(): Uint8Array | undefined {
    return this.#deps.facts.current("flightRecord");
  }

  subscribe(listener: (event: ReplicaEvent) => void): () => void {
    return this.#deps.events.subscribe(listener);
  }

  close(): Promise<void> {
    return this.#deps.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  get #originCount(): number {
    return this.#deps.life?.originCount ?? 1;
  }
}
