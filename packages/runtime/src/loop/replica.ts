import { hasCode, type NodeId, RaftError } from "@quorate/core";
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
import { flightRecordOf } from "../flight/recorded-node.ts";
import { transferLeadership } from "../leadership/calls.ts";
import { membersCallsOf } from "../members/calls.ts";
import { noOptions, type ProposalOptions } from "../options/call.ts";
import { Scope } from "../time/scope.ts";
import { lacksState } from "../witness/options.ts";
import type { ReplicaLoop } from "./loop.ts";
import type { Components } from "./components.ts";
import { isOver, refusalIn } from "./state.ts";
import { setInner, type InnerReplica } from "../inner/replica.ts";

/** The object that users hold. It passes each call to the loop, or to the module that carries it out. */
export class RunningReplica implements Replica<unknown, unknown> {
  readonly id: NodeId;
  readonly members: ReplicaMembers;
  readonly #loop: ReplicaLoop;
  readonly #components: Components;
  #closeWasCalled = false;

  constructor(loop: ReplicaLoop) {
    const { options, node, members, peers } = loop.components;
    this.id = node.id;
    this.members = membersCallsOf(members, peers.calls, options.memberTimeoutMs);
    this.#loop = loop;
    this.#components = loop.components;
    setInner(this, { ...innerOfLoop(loop), closeWasCalled: () => this.#closeWasCalled });
  }

  propose(command: Uint8Array | string, options: ProposalOptions = noOptions): Promise<Applied> {
    return this.#loop.propose(command, options);
  }

  read(query: unknown, options: ReadOptions = {}): Promise<Answered<unknown>> {
    const refusal = this.#loop.refusalOf(options);
    if (refusal !== undefined) return Promise.reject(refusal);
    const { timeoutMs = this.#components.options.callTimeoutMs } = options;
    return this.#components.calls.reads.submit(query, options, timeoutMs);
  }

  transferLeadership(to?: NodeId, options: CallOptions = {}): Promise<NodeId> {
    const { callTimeoutMs } = this.#components.options;
    return transferLeadership(this.#components.peers.calls, to, options, callTimeoutMs);
  }

  forgetLeader(): NodeId {
    const refusal = refusalIn(this.#loop.state);
    if (refusal !== undefined) throw refusal;
    this.#loop.wake();
    return this.#components.node.forgetLeader();
  }

  async snapshot(options: CallOptions = {}): Promise<SnapshotTaken> {
    const refusal = this.#loop.refusalOf(options);
    if (refusal !== undefined) throw refusal;
    const scope = Scope.ofCall(
      this.#components.clock,
      options,
      this.#components.options.callTimeoutMs,
    );
    try {
      const { snapshot, contentBytes } = await scope.wait(
        "a snapshot",
        this.#loop.context(() => this.#components.snapshots.snapshotter.takeReadable()),
      );
      return { index: snapshot.index, term: snapshot.term, bytes: contentBytes };
    } catch (error) {
      if (!hasCode(error, "aborted")) throw error;
      // The snapshot goes on without its caller, so the outcome is unknown.
      throw new RaftError("aborted", "the call was aborted", { cause: options.signal?.reason });
    }
  }

  status(): ReplicaStatus {
    return this.#loop.status();
  }

  flightRecord(): Uint8Array | undefined {
    const state = this.#loop.state;
    return flightRecordOf(this.#components.node, state.kind === "failed" ? state.error : undefined);
  }

  subscribe(listener: (event: ReplicaEvent) => void): () => void {
    return this.#components.events.subscribe(listener);
  }

  close(): Promise<void> {
    this.#closeWasCalled = true;
    return this.#loop.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

function innerOfLoop(loop: ReplicaLoop): InnerReplica {
  const { components } = loop;
  const { options, background, fileWatch, leadership, members, calls } = components;
  return {
    callTimeoutMs: options.callTimeoutMs,
    commandBytesMax: options.commandBytesMax,
    background,
    fileWatch,
    observe: (observer) => components.observe(observer),
    mayBeStrained: () => mayBeStrained(components),
    noteOverload: (refusingMs) => calls.admission.onOverloadAhead(refusingMs),
    async offerLeadership(to) {
      if (!isOver(loop.state)) await loop.context(() => leadership.own.offer(to));
    },
    stepDown: () => leadership.own.resign(undefined),
    restoredIndex: () => members.membership.table.restoredIndex,
    backUpTo: (disk, given) =>
      options.isWitness === true
        ? Promise.reject(lacksState())
        : components.backups.write(disk, given),
  };
}

function mayBeStrained(components: Components): boolean {
  const { state, calls, leadership, observer, fileWatch, background } = components;
  if (fileWatch?.trouble !== undefined) return true;
  if (leadership.own.history.shownSlow !== undefined) return true;
  if (leadership.own.health.disk.isStuck || observer.lacksLeader) return true;
  const isSlow = calls.admission.load.state !== "calm" || state.pace.repeatedBlockMs > 0;
  return isSlow || state.queue.running !== undefined || background.failing() !== undefined;
}

/** The replica of a witness. It changes members and transfers leadership like any other. */
export class WitnessReplica extends RunningReplica {
  override propose(): Promise<never> {
    return Promise.reject(lacksState());
  }

  override read(): Promise<never> {
    return Promise.reject(lacksState());
  }

  override snapshot(): Promise<never> {
    return Promise.reject(lacksState());
  }
}
