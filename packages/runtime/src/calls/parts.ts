import type { NodeId, RaftError } from "@quorate/core";
import type { Admission, AdmissionDeps } from "../admission/admission.ts";
import type { MemoryGuard } from "../admission/memory-guard.ts";
import { type MeasuredRooms, newAdmissionParts } from "../admission/parts.ts";
import type { CoreOf } from "../api/core.ts";
import type { BaseOptions, ReplicaBase } from "../base/resources.ts";
import type { PeerCalls } from "./peers.ts";
import type { Proposal } from "./proposal.ts";
import { Proposals, type ProposalsDeps } from "./proposals.ts";
import { Reads, type ReadsDeps } from "./reads.ts";

interface Earlier extends MeasuredRooms {
  readonly peers: PeerCalls;
}

/** What commands and reads need of the rooms that are built after them. */
export interface CallHooks
  extends
    Pick<
      ProposalsDeps,
      | "refusalOf"
      | "check"
      | "isSameAttempt"
      | "isPreparing"
      | "isTransferring"
      | "unacknowledgedBytes"
      | "monitor"
    >,
    Pick<ReadsDeps<never, unknown>, "hasTransferred">,
    Pick<AdmissionDeps<Proposal>, "cause"> {}

/** The calls that a replica has accepted, from then until they settle. */
export class CallParts {
  readonly proposals: Proposals;
  readonly reads: Reads<unknown, unknown>;
  readonly admission: Admission<Proposal>;
  readonly memory: MemoryGuard;
  readonly #peers: PeerCalls;
  readonly #options: BaseOptions;

  constructor(
    base: ReplicaBase<CoreOf<"calls">>,
    earlier: Earlier,
    { hasTransferred, cause, ...hooks }: CallHooks,
  ) {
    const { options, node, runs } = base;
    const { wake, resume } = base.loop;
    const { state, disk, peers } = earlier;
    const { clock, deadlines, forwarding } = peers.deps;
    const { memory, admission } = newAdmissionParts<Proposal>(base, earlier, {
      cause,
      dispatch: (proposal) => this.proposals.dispatch(proposal),
      refuse: (proposal, error) => this.proposals.refuse(proposal, error),
    });
    this.proposals = new Proposals(options, {
      node,
      clock,
      deadlines,
      runs,
      admission,
      onBufferDone: disk.buffers?.adopt.bind(disk.buffers),
      forward: (leader, command, timeoutMs) =>
        forwarding.send(leader, command, timeoutMs, node.term),
      wake,
      resume,
      ...hooks,
    });
    this.reads = new Reads(options, {
      node,
      clock,
      deadlines,
      applyQueue: state.queue,
      hasTransferred,
      wake,
      resume,
    });
    this.admission = admission;
    this.memory = memory;
    this.#peers = peers;
    this.#options = options;
  }

  /** The number of pending calls of all kinds. */
  get count(): number {
    return this.proposals.count + this.reads.count + this.#peers.calls.count;
  }

  get needsTicks(): boolean {
    return this.count > 0 || this.memory.isShort || this.admission.load.state !== "calm";
  }

  onTicks(lateMs: number): void {
    const { tickMs, tickCatchUpMax } = this.#options;
    if (lateMs >= tickMs * tickCatchUpMax) this.reads.onPause();
    this.reads.onTicks();
    this.memory.onTicks();
    this.admission.onTicks(this.proposals.awaitsAnswer);
  }

  onLeaderChanged(): void {
    this.proposals.onLeaderChanged();
    this.reads.retry();
    this.#peers.calls.retry();
  }

  onConnected(): void {
    this.proposals.retry();
    this.#peers.calls.retry();
  }

  onDisconnected(peer: NodeId): void {
    this.proposals.onDisconnected(peer);
    this.#peers.onDisconnected(peer);
  }

  /** Settles the calls that cannot have taken effect with `untouched`, and the others with `pending`. */
  stop(untouched: RaftError, pending: RaftError): void {
    const { calls, companions, deps } = this.#peers;
    this.proposals.stop(untouched, pending);
    this.reads.stop(untouched);
    calls.stop(untouched, pending);
    deps.requests.close(pending);
    for (const companion of companions) companion.stop(this.#options.onFunctionError);
    deps.deadlines.clear();
  }
}
