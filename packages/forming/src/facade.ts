import { assert, type NodeId, none, RaftError } from "@quorate/core";
import {
  type Answered,
  type Applied,
  type CallOptions,
  type Clock,
  Events,
  type FormingStatus,
  InstanceLife,
  type LibraryHost,
  MembersCalls,
  type ReadOptions,
  type Replica,
  type ReplicaEvent,
  type ReplicaMembers,
  type ReplicaStatus,
  Scope,
  setLife,
  type SnapshotTaken,
  WaitQueue,
} from "@quorate/runtime";
import { Links } from "./links.ts";

/** The instance behind a facade. */
export interface FacadeDeps {
  readonly clock: Clock;
  readonly callTimeoutMs: number;
  forming(): FormingStatus;
  leave(): Promise<void>;
  close(): Promise<void>;
}

/**
 * One `Replica` for all those that an instance has in turn. Between two of them, and until the new one has
 * caught up, calls wait, so nobody sees the state go back to its beginning.
 */
export class ReplicaFacade<Query, Answer> implements Replica<Query, Answer> {
  readonly members: ReplicaMembers;
  readonly life: InstanceLife = new InstanceLife();
  readonly #deps: FacadeDeps;
  readonly #events: Events;
  #link: LibraryHost<Query, Answer> | undefined;
  #links: Links | undefined;
  /** The calls that wait; undefined while none need to. */
  #waiting: WaitQueue | undefined;
  /** Whether no other replica will follow, and the error that has ended the instance, if one has. */
  #isOver = false;
  #failure: Error | undefined;

  constructor(deps: FacadeDeps) {
    this.#deps = deps;
    this.#events = new Events(deps.clock, () => false);
    this.members = new MembersCalls({
      list: () => this.#current.replica.members.list(),
      plan: (wish, ifIndex) => this.#current.replica.members.plan(wish, { ifIndex }),
      change: (wish, options) =>
        this.#call(options, (replica, left) => replica.members.change(wish, left)),
    });
    setLife(this, this.life);
  }

  get id(): NodeId {
    return this.#current.replica.id;
  }

  propose(command: Uint8Array | string, options: CallOptions = {}): Promise<Applied> {
    // The caller may change its bytes as soon as this returns.
    const kept =
      this.#waiting !== undefined && command instanceof Uint8Array
        ? Uint8Array.from(command)
        : command;
    return this.#call(options, (replica, left) => replica.propose(kept, left));
  }

  read(query: Query, options: ReadOptions = {}): Promise<Answered<Answer>> {
    const fitsAnyOrigin = (options?.atLeast ?? none) === none;
    return this.#call(options, (replica, left) => replica.read(query, left), fitsAnyOrigin);
  }

  snapshot(options: CallOptions = {}): Promise<SnapshotTaken> {
    return this.#call(options, (replica, left) => replica.snapshot(left));
  }

  transferLeadership(to?: NodeId, options: CallOptions = {}): Promise<NodeId> {
    return this.#call(options, (replica, left) => replica.transferLeadership(to, left));
  }

  forgetLeader(): NodeId {
    return this.#current.replica.forgetLeader();
  }

  status(): ReplicaStatus {
    const inner = this.#current.replica.status();
    const status = { ...inner, ...this.#links?.of(inner), forming: this.#deps.forming() };
    if (this.#failure !== undefined) {
      return { ...status, state: "failed", failure: this.#failure.message };
    }
    if (status.state !== "closed" && status.state !== "removed") return status;
    if (this.#isOver) return { ...status, state: "closed" };
    return { ...status, state: "running", role: "follower", leader: none, progress: [] };
  }

  flightRecord(): Uint8Array | undefined {
    return this.#current.replica.flightRecord();
  }

  subscribe(listener: (event: ReplicaEvent) => void): () => void {
    return this.#events.subscribe(listener);
  }

  close(): Promise<void> {
    return this.#deps.close();
  }

  /** Whether there has been a replica. Until then, nothing else may be used but `subscribe` and `close`. */
  get isAttached(): boolean {
    return this.#link !== undefined;
  }

  /** A replica has begun to work. */
  attach(link: LibraryHost<Query, Answer>): void {
    this.#link = link;
    const links = (this.#links = new Links(this.#deps.clock, link.node.id));
    links.onMembers(link.node.confState);
    link.replica.subscribe((event) => {
      if (event.kind === "members-changed") links.onMembers(event.confState);
      if (event.kind === "removed") this.suspend();
      else if (event.kind !== "failed") this.#events.emit(event);
    });
  }

  /** The replica is about to be replaced. */
  suspend(): void {
    if (this.#isOver) return;
    this.#waiting ??= new WaitQueue();
    this.life.isRejoining = true;
  }

  /** The new one has caught up, in the same group or in another. */
  resume(isSameGroup: boolean): void {
    if (!isSameGroup) this.life.originCount += 1;
    this.life.isRejoining = false;
    this.#waiting?.notify();
    this.#waiting = undefined;
  }

  /** No other replica will follow. One that has not caught up gets no call. */
  end(failure?: Error): void {
    this.#isOver = true;
    this.#failure ??= failure;
    this.life.isRejoining = false;
    this.#waiting?.notify();
    if (failure !== undefined) this.#events.emit({ kind: "failed", error: failure });
  }

  /** What the companion of the instance works with, whichever replica there is. */
  companionHost(): LibraryHost<Query, Answer> {
    const current = (): LibraryHost<Query, Answer> => this.#current;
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
      restoredIndex: () => current().restoredIndex?.(),
      ask: (to, request, timeoutMs) => current().ask(to, request, timeoutMs).catch(this.#rethrow),
      leave: () => this.#deps.leave(),
    };
  }

  get #current(): LibraryHost<Query, Answer> {
    assert(this.#link !== undefined, "an instance is used only once it has a replica");
    return this.#link;
  }

  #call<Options extends CallOptions, Result>(
    options: Options,
    make: (replica: Replica<Query, Answer>, options: Options) => Promise<Result>,
    fitsAnyOrigin = false,
  ): Promise<Result> {
    const call =
      this.#waiting === undefined
        ? make(this.#current.replica, options)
        : this.#later(this.#waiting, options, make, fitsAnyOrigin);
    return call.catch(this.#rethrow);
  }

  async #later<Options extends CallOptions, Result>(
    waiting: WaitQueue,
    options: Options,
    make: (replica: Replica<Query, Answer>, options: Options) => Promise<Result>,
    fitsAnyOrigin: boolean,
  ): Promise<Result> {
    const { originCount } = this.life;
    const scope = Scope.ofCall(this.#deps.clock, options, this.#deps.callTimeoutMs);
    if (!this.#isOver) {
      await scope.until("this instance to join its group anew", waiting, () => true);
    }
    if (this.#isOver) {
      const reason = "this instance has ended before it had joined its group anew";
      throw new RaftError("closed", reason, { cause: this.#failure });
    }
    // It may name a session, a term, an index or a member, which mean something else now.
    if (!fitsAnyOrigin && originCount !== this.life.originCount) {
      throw new RaftError("unavailable", "this instance has joined another group meanwhile");
    }
    return make(this.#current.replica, { ...options, ...scope.leftToWrite() });
  }

  /** The end of a replica is not that of the instance: its callers may try again. */
  readonly #rethrow = (error: unknown): never => {
    if (this.#isOver || !(error instanceof RaftError)) throw error;
    const reason = "this instance is joining its group anew";
    if (error.code === "stopped") throw new RaftError("leadership_lost", reason, { cause: error });
    if (error.code !== "closed" && error.code !== "removed") throw error;
    throw new RaftError("unavailable", reason, { cause: error });
  };
}
