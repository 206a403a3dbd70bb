// When an instance replaces its replica, the state machine is restored to the snapshot that was taken of it
// before the first command, which is why it needs snapshots of the kind `memory`. A store meanwhile shows the
// status and the access rules that it had. If the next replica is in the same group, watches go on from the
// history, and sessions and leases hold. If it is in another group, the store's revision jumps, which is
// called a *bump*, and these things happen:
//
// - A call that has waited is refused as not applied, unless it is a read without `atLeast`. Sessions and
//   stores make it again.
// - A session is replaced. A command that may have been applied in the former group fails as
//   `session_expired`.
// - Typed state proposes its initial fields again before any command. A listener receives nothing until it
//   gets `restored`.
// - Jobs leave out the slots that were due before the bump, also with `catchUp`. An attempt that was under
//   way is still repeated if the job has `retries`.
//
// The bump of a founding has lost nothing, so it is in no status, and the store can be read and watched from
// revision 1.
import { assert, type NodeId, none, RaftError, type Term } from "@quorate/core";
import {
  type Answered,
  type Applied,
  backUpTo,
  type CallOptions,
  checkCallOptions,
  type Clock,
  type CompanionHost,
  Events,
  type FormingStatus,
  ForwardingReplica,
  innerOf,
  type InnerReplica,
  InstanceLife,
  MembersCalls,
  type ProposalOptions,
  type ReadOptions,
  rejoiningReason,
  rejoiningRefusal,
  type Replica,
  type ReplicaEvent,
  type ReplicaMembers,
  type ReplicaObserver,
  type ReplicaStatus,
  Scope,
  setInner,
  type SnapshotTaken,
  TicketQueue,
  WaitQueue,
  withoutLeadership,
} from "@quorate/runtime";
import { Gate } from "./lease/gate.ts";
import { LedTerms } from "./led-terms.ts";
import { Links } from "./status.ts";

/** Makes a call at `replica`, which may be a later one than the caller has seen. */
type Make<Query, Answer, Options, Result> = (
  replica: Replica<Query, Answer>,
  options: Options,
) => Promise<Result>;

/** How long a finished call waits for the permit of a new leader, in milliseconds. */
const permitMs = 1000;
const permit =
  "proof that no other group has taken the place of this one (quorate status says more)";

/** What a facade needs from the instance behind it. */
export interface FacadeDeps {
  readonly clock: Clock;
  readonly callTimeoutMs: number;
  readonly onFunctionError?: ((error: unknown) => void) | undefined;
  forming(): FormingStatus;
  /** Whether no leader has answered the member lately. A call then fails with the better reason by itself. */
  isCutOff(): boolean;
  leave(): Promise<void>;
  close(): Promise<void>;
}

/**
 * The one `Replica` that the application holds, while the instance behind it runs one replica after
 * another. The facade is in one of four states:
 *
 * - **unattached:** there has been no replica yet. The first `attach` makes the facade serve.
 * - **serving:** calls go to the current replica. `suspend`, or the removal of that replica, suspends it.
 * - **suspended:** calls wait, so that no caller sees the state go back to its beginning. Once the next
 *   replica is attached and has caught up, `resume` makes the facade serve again.
 * - **ended:** no replica will follow, and waiting calls reject. `end` leads here from any state, for good.
 *
 * While it serves, proposals and reads that are not local also need the `gate` to be open, both before
 * they begin and before they are answered. What the facade inherits goes straight to the current replica, so
 * it must override every call that has to wait.
 */
export class ReplicaFacade<Query, Answer> extends ForwardingReplica<Query, Answer> {
  readonly members: ReplicaMembers;
  readonly life: InstanceLife = new InstanceLife();
  readonly gate: Gate;
  readonly #deps: FacadeDeps;
  readonly #events: Events;
  /** Keeps the proposals that wait, for the gate or for the next replica, ahead of later ones. */
  readonly #proposals: TicketQueue;
  readonly #ledTerms = new LedTerms();
  /** The observers that were added, which each later replica gets too. */
  readonly #observers: ReplicaObserver[] = [];
  #link: CompanionHost<Query, Answer> | undefined;
  #links: Links | undefined;
  /** The calls that wait for the next replica. Undefined while the facade is serving. */
  #waiting: WaitQueue | undefined;
  /** Whether the facade has ended. `#failure` is the error that ended the instance, if one did. */
  #isOver = false;
  #closeWasCalled = false;
  #failure: Error | undefined;

  constructor(deps: FacadeDeps) {
    super();
    this.#deps = deps;
    this.gate = new Gate(deps.clock, this.life);
    this.#proposals = new TicketQueue(deps.clock, permit);
    this.#events = new Events(deps.clock, () => false, deps.onFunctionError);
    this.members = new MembersCalls({
      list: () => this.#current.replica.members.list(),
      plan: (wish, options) => this.#current.replica.members.plan(wish, options),
      change: (wish, options) =>
        this.#call(options, (replica, left) => replica.members.change(wish, left)),
    });
    setInner(this, this.#newInner());
  }

  override propose(command: Uint8Array | string, options: ProposalOptions = {}): Promise<Applied> {
    const refusal =
      options?.ifTerm === undefined ? undefined : this.#checkTerm(options, options.ifTerm);
    if (refusal !== undefined) return Promise.reject(refusal);
    if (this.#waiting === undefined && !this.#mustWait && this.#proposals.isOpen) {
      return this.#gatedCall(options, (replica, left) => replica.propose(command, left), false);
    }
    // A command that has to wait is copied, since the caller may change its bytes as soon as this returns.
    const mustCopy = options?.isInternal !== true && command instanceof Uint8Array;
    return this.#proposeInTurn(mustCopy ? Uint8Array.from(command) : command, options);
  }

  override read(query: Query, options: ReadOptions = {}): Promise<Answered<Answer>> {
    const fitsAnyOrigin = (options?.atLeast ?? none) === none;
    const make: Make<Query, Answer, ReadOptions, Answered<Answer>> = (replica, left) =>
      replica.read(query, left);
    // A leader's heartbeats say nothing about freshness once another group may have taken its place.
    const mayBeTooStale = options?.stalenessMsMax !== undefined && this.life.isHeldBack;
    return options?.consistency === "local" && !mayBeTooStale
      ? this.#call(options, make, fitsAnyOrigin)
      : this.#gatedCall(options, make, this.#mustWait, fitsAnyOrigin);
  }

  override snapshot(options: CallOptions = {}): Promise<SnapshotTaken> {
    return this.#call(options, (replica, left) => replica.snapshot(left));
  }

  override transferLeadership(to?: NodeId, options: CallOptions = {}): Promise<NodeId> {
    return this.#call(options, (replica, left) => replica.transferLeadership(to, left));
  }

  override status(): ReplicaStatus {
    const inner = this.#current.replica.status();
    const status = Object.assign(inner, this.#links?.of(inner), { forming: this.#deps.forming() });
    if (this.#failure !== undefined) {
      return { ...withoutLeadership(status), state: "failed", failure: this.#failure.message };
    }
    if (status.state !== "closed" && status.state !== "removed") return status;
    if (this.#isOver) return { ...status, state: "closed" };
    return { ...status, state: "running", role: "follower", leader: none, progress: [] };
  }

  override subscribe(listener: (event: ReplicaEvent) => void): () => void {
    return this.#events.subscribe(listener);
  }

  override close(): Promise<void> {
    this.#closeWasCalled = true;
    return this.#deps.close();
  }

  /** Whether there has been a replica. Until then, only `subscribe` and `close` may be used. */
  get isAttached(): boolean {
    return this.#link !== undefined;
  }

  /** Makes a newly started replica the current one, and forwards its events. */
  attach(link: CompanionHost<Query, Answer>): void {
    this.#link = link;
    this.forwardTo(link.replica);
    for (const observer of this.#observers) innerOf(link.replica).observe?.(observer);
    this.#ledTerms.onReplaced();
    const links = (this.#links = new Links(this.#deps.clock, link.node.id));
    links.onMembers(link.node.confState);
    link.replica.subscribe((event) => {
      if (event.kind === "members-changed") links.onMembers(event.confState);
      else if (event.kind === "leader-changed" && event.leader === link.node.id) {
        this.#ledTerms.onLed(event.term);
      }
      if (event.kind === "removed") this.suspend();
      else if (event.kind !== "failed") this.#events.emit(event);
    });
  }

  /** Makes calls wait, because the current replica is about to be replaced. */
  suspend(): void {
    if (this.#isOver) return;
    this.#waiting ??= new WaitQueue();
    this.life.isRejoining = true;
    this.gate.waiting.fail(rejoiningRefusal());
  }

  /** Lets waiting calls proceed, because the new replica has caught up, in the same group or in another. */
  resume(isSameGroup: boolean): void {
    if (!isSameGroup) this.life.originCount += 1;
    this.life.isRejoining = false;
    this.gate.onArrived();
    this.#waiting?.notify();
    this.#waiting = undefined;
  }

  /**
   * Declares that no replica will follow. Waiting calls reject rather than reach a replica that is behind.
   */
  end(failure?: Error): void {
    this.#isOver = true;
    this.#failure ??= failure;
    this.life.isRejoining = false;
    this.#waiting?.notify();
    this.gate.waiting.fail(
      new RaftError("closed", "this instance has ended", { cause: this.#failure }),
    );
    if (failure !== undefined) this.#events.emit({ kind: "failed", error: failure });
  }

  /** Returns the interface for the instance's companion, which always leads to the current replica. */
  companionHost(): CompanionHost<Query, Answer> {
    const current = (): CompanionHost<Query, Answer> => this.#current;
    return {
      replica: this,
      node: {
        get id() {
          return current().node.id;
        },
        get role() {
          return current().node.role;
        },
        get term() {
          return current().node.term;
        },
        get leader() {
          return current().node.leader;
        },
        get confState() {
          return current().node.confState;
        },
        get confIndex() {
          return current().node.confIndex;
        },
      },
      reserveBytes: current().reserveBytes,
      ask: (to, request, timeoutMs) => current().ask(to, request, timeoutMs).catch(this.#rethrow),
    };
  }

  /** The inner interface, which leads to the current replica wherever the facade has nothing to add. */
  #newInner(): InnerReplica {
    const current = (): InnerReplica => innerOf(this.#link?.replica);
    return {
      life: this.life,
      callTimeoutMs: this.#deps.callTimeoutMs,
      get commandBytesMax() {
        return current().commandBytesMax;
      },
      get background() {
        return current().background;
      },
      get fileWatch() {
        return current().fileWatch;
      },
      noteOverload: (refusingMs) => current().noteOverload?.(refusingMs),
      restoredIndex: () => current().restoredIndex?.(),
      observe: (observer) => {
        this.#observers.push(observer);
        current().observe?.(observer);
      },
      closeWasCalled: () => this.#closeWasCalled,
      leave: () => this.#deps.leave(),
      backUpTo: (disk, options) =>
        this.#gatedCall(options, (replica, left) => backUpTo(replica, disk, left), this.#mustWait),
    };
  }

  get #mustWait(): boolean {
    return !this.gate.isOpen && !this.#isOver && !this.#deps.isCutOff();
  }

  get #current(): CompanionHost<Query, Answer> {
    assert(this.#link !== undefined, "an instance is used only once it has a replica");
    return this.#link;
  }

  /** A command with `ifTerm` does not wait for another replica, so one check keeps it in its group. */
  #checkTerm(options: ProposalOptions, ifTerm: Term): RaftError | undefined {
    const link = this.#current;
    return (
      checkCallOptions(options) ?? this.#ledTerms.check(link, this.#waiting !== undefined, ifTerm)
    );
  }

  async #proposeInTurn(command: Uint8Array | string, options: ProposalOptions): Promise<Applied> {
    const scope = Scope.ofCall(this.#deps.clock, options, this.#deps.callTimeoutMs);
    const tickets = this.#proposals;
    const place = tickets.enter();
    const make = async (replica: Replica<Query, Answer>): Promise<Applied> => {
      if (tickets.isBehind(place)) await tickets.turn(place, scope);
      tickets.release(place);
      return replica.propose(command, { ...options, ...scope.leftToWrite() });
    };
    tickets.hold(place);
    try {
      return await this.#gatedCall(options, make, this.#mustWait);
    } finally {
      tickets.release(place);
    }
  }

  #call<Options extends CallOptions, Result>(
    options: Options,
    make: Make<Query, Answer, Options, Result>,
    fitsAnyOrigin = false,
  ): Promise<Result> {
    const call =
      this.#waiting === undefined
        ? make(this.#current.replica, options)
        : this.#later(this.#waiting, options, make, fitsAnyOrigin);
    return call.catch(this.#rethrow);
  }

  #gatedCall<Options extends CallOptions, Result>(
    options: Options,
    make: Make<Query, Answer, Options, Result>,
    isHeld: boolean,
    fitsAnyOrigin = false,
  ): Promise<Result> {
    const calledAt = this.#deps.clock.now();
    const confirm = (result: Result): Result | Promise<Result> =>
      this.#confirm(result, options, calledAt);
    if (this.#waiting !== undefined) {
      return this.#call(options, make, fitsAnyOrigin).then(confirm);
    }
    if (isHeld) return this.#heldBack(options, make, fitsAnyOrigin).then(confirm);
    return make(this.#current.replica, options).then(confirm, this.#rethrow);
  }

  async #heldBack<Options extends CallOptions, Result>(
    options: Options,
    make: Make<Query, Answer, Options, Result>,
    fitsAnyOrigin: boolean,
  ): Promise<Result> {
    const scope = Scope.ofCall(this.#deps.clock, options, this.#deps.callTimeoutMs);
    await scope.until(permit, this.gate.waiting, () => true);
    const left = { ...options, ...scope.leftToWrite() };
    return this.#call(left, make, fitsAnyOrigin);
  }

  /**
   * Passes on the result of a call once the gate is open. The process may have been paused meanwhile.
   */
  #confirm<Result>(
    result: Result,
    options: CallOptions,
    calledAt: number,
  ): Result | Promise<Result> {
    if (this.gate.isOpen) return result;
    const { clock, callTimeoutMs } = this.#deps;
    const leftMs = calledAt + (options.timeoutMs ?? callTimeoutMs) - clock.now();
    const scope = new Scope(clock, undefined, Math.max(0, Math.min(permitMs, leftMs)));
    // The permit of the next replica would say nothing about this result.
    if (this.#waiting !== undefined || this.#isOver) scope.stop();
    return scope
      .until(permit, this.gate.waiting, () => true)
      .then(
        () => result,
        (cause: unknown) => {
          const reason =
            "the call was carried out, but the group may have been continued without it";
          throw new RaftError("leadership_lost", reason, { cause });
        },
      );
  }

  async #later<Options extends CallOptions, Result>(
    waiting: WaitQueue,
    options: Options,
    make: Make<Query, Answer, Options, Result>,
    fitsAnyOrigin: boolean,
  ): Promise<Result> {
    const { originCount } = this.life;
    const scope = Scope.ofCall(this.#deps.clock, options, this.#deps.callTimeoutMs);
    if (!this.#isOver) {
      await scope.until("this instance to rejoin its group", waiting, () => true);
    }
    if (this.#isOver) {
      const reason = "this instance has ended before it had rejoined its group";
      throw new RaftError("closed", reason, { cause: this.#failure });
    }
    // The call may name a session, term, index or member, which means something else in another group.
    if (!fitsAnyOrigin && originCount !== this.life.originCount) {
      throw new RaftError("unavailable", "this instance has joined another group meanwhile");
    }
    return make(this.#current.replica, { ...options, ...scope.leftToWrite() });
  }

  /**
   * Turns the errors of an ended replica into errors that allow a retry, as long as the instance lives on.
   */
  readonly #rethrow = (error: unknown): never => {
    if (this.#isOver || !(error instanceof RaftError)) throw error;
    if (error.code === "stopped") {
      const reason = `${rejoiningReason}. The call may have taken effect: repeat it only if that is harmless`;
      throw new RaftError("leadership_lost", reason, { cause: error });
    }
    if (error.code !== "closed" && error.code !== "removed") throw error;
    throw rejoiningRefusal({ cause: error });
  };
}
