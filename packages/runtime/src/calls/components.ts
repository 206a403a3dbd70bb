import type { NodeId, RaftError } from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";
import type { Admission } from "../admission/admission.ts";
import { MemoryGuard } from "../admission/memory-guard.ts";
import type { CoreOf } from "../api/core.ts";
import type { Proposal } from "./proposal.ts";
import { Proposals } from "./proposals.ts";
import { Reads } from "./reads.ts";

type UsedComponents = ComponentsWith<
  | "instrumentation"
  | "sessions"
  | "keys"
  | "network"
  | "state"
  | "peers"
  | "snapshots"
  | "disk"
  | "calls"
  | "gate"
  | "members"
  | "witnesses"
  | "leadership"
  | "observer",
  CoreOf<"calls">
>;

/** The components that keep the calls that a replica has accepted, from then until they settle. */
export class CallComponents {
  readonly proposals: Proposals;
  readonly reads: Reads;
  readonly admission: Admission<Proposal>;
  readonly memory: MemoryGuard;
  readonly #components: UsedComponents;

  constructor(components: UsedComponents) {
    this.memory = new MemoryGuard(components);
    this.proposals = new Proposals(components);
    this.admission = this.proposals.admission;
    this.reads = new Reads(components);
    this.#components = components;
  }

  /** The number of pending calls of all kinds. */
  get count(): number {
    return this.proposals.count + this.reads.count + this.#components.peers.calls.count;
  }

  get needsTicks(): boolean {
    const isAwaited = this.count > this.reads.count || this.reads.oldest !== undefined;
    return isAwaited || this.memory.isShort || this.admission.load.state !== "calm";
  }

  onTicks(lateMs: number): void {
    const { tickMs, tickCatchUpMax } = this.#components.options;
    if (lateMs >= tickMs * tickCatchUpMax) this.reads.onPause();
    this.reads.onTicks();
    this.memory.onTicks();
    this.admission.onTicks(this.proposals.awaitsAnswer);
  }

  onLeaderChanged(): void {
    this.proposals.onLeaderChanged();
    this.reads.retry();
    this.#components.peers.calls.retry();
  }

  onConnected(): void {
    this.proposals.retry();
    this.#components.peers.calls.retry();
  }

  onDisconnected(peer: NodeId): void {
    this.proposals.onDisconnected(peer);
    this.#components.peers.onDisconnected(peer);
  }

  /** Settles the calls that cannot have taken effect with `untouched`, and the others with `pending`. */
  stop(untouched: RaftError, pending: RaftError): void {
    this.proposals.stop(untouched, pending);
    this.reads.stop(untouched);
    this.#components.peers.stop(untouched, pending);
  }
}
