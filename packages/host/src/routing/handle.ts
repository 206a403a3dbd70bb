import { type NodeId, none, RaftError, type Term } from "@quorate/core";
import {
  allEnded,
  type Answered,
  type Applied,
  backUpTo,
  bytesOf,
  type CallOptions,
  CallQueue,
  checkCallOptions,
  checkTerm,
  commandBytesDefault,
  defaultCallTimeoutMs,
  type Disk,
  Events,
  lastEventsOfLeader,
  type LocalCopy,
  MembersCalls,
  notLeaderOf,
  type ReadOptions,
  Refusals,
  type Replica,
  type ReplicaEvent,
  type ReplicaMembers,
  type ReplicaStatus,
  Scope,
  setInner,
  type SharedPath,
  type SnapshotTaken,
  type TermOption,
  withoutLeadership,
} from "@quorate/runtime";
import type { GroupLimits } from "../api/host.ts";
import type { ValueBytes } from "../api/ports.ts";
import { absentMembers, absentStatus } from "./absent.ts";
import { proposing, reading, snapshotting, transferring } from "./calls.ts";
import { errorOfCall } from "./errors.ts";
import { type Route, withoutEnd } from "./route.ts";
import { type GroupCall, Search, type SearchDeps } from "./search.ts";

const mebi = 1024 * 1024;
/** How long commands wait for earlier ones that take a longer way to the leader, in milliseconds. */
const detourMsMax = 2000;

/** What a handle works with. */
export interface HandleDeps extends SearchDeps {
  readonly values: ValueBytes;
  readonly limits: GroupLimits & { readonly givenMachine?: unknown };
  /** The links to the other hosts, which the proposals to all groups share. */
  readonly path: SharedPath;
  /** The handle has ended. */
  onEnd(): void;
}

type CallKind = "proposals" | "reads" | "calls";

/**
 * A group as a `Replica`, wherever its copies are. Calls use the copy here only while it votes: one that
 * joins has not caught up, and one that leaves could be gone before its answers come.
 */
export class Handle implements Replica<unknown, unknown> {
  readonly members: ReplicaMembers;
  readonly localCopy: LocalCopy;
  readonly #deps: HandleDeps;
  readonly #route: Route;
  readonly #events: Events;
  readonly #unfollow: () => void;
  /** The listeners of typed state, which need a copy of the group on this host. */
  readonly #watchers = new Set<() => void>();
  /** The calls that the copy here did not take at once. */
  readonly #searches = new Set<
    Pick<Search<unknown>, "isElsewhere" | "isOnDetour" | "result" | "stop">
  >();
  readonly #pending: Record<CallKind, number> = { proposals: 0, reads: 0, calls: 0 };
  #proposalBytes = 0;
  /** The proposals that wait to go to another host, which cannot see how long they have travelled. */
  #queue: CallQueue | undefined;
  #refusals: Refusals | undefined;
  /** Whether subscribers were told that the copy here leads. */
  #isLeading = false;
  /** The term of the last leader that was known. */
  #term: Term;
  #end: "closed" | "removed" | undefined;

  constructor(deps: HandleDeps) {
    const { route } = deps;
    this.#deps = deps;
    this.#route = route;
    this.#term = route.term;
    this.#events = new Events(deps.clock, () => false, deps.limits.onFunctionError);
    this.members = new MembersCalls({
      list: () => route.copy?.members.list() ?? absentMembers(route),
      plan: refuseChange,
      change: refuseChange,
    });
    this.#isLeading = route.copy !== undefined && route.leader === deps.id;
    this.#unfollow = route.follow({
      onChange: () => this.#onChange(),
      onEvent: (event) => this.#onEvent(event),
    });
    this.localCopy = {
      name: route.place.name,
      current: () => (this.#end === undefined ? route.copy : undefined),
      plan: () => {
        if (this.#end !== undefined) return "ended";
        return route.place.hosts.includes(deps.id) ? "here" : "elsewhere";
      },
      onChange: (watcher) => {
        this.#watchers.add(watcher);
        return () => void this.#watchers.delete(watcher);
      },
    };
    setInner(this, {
      localCopy: this.localCopy,
      givenMachine: deps.limits.givenMachine,
      callTimeoutMs: deps.limits.callTimeoutMs,
      commandBytesMax: deps.limits.raft?.commandBytesMax ?? commandBytesDefault,
      waitsForLeader: () => this.#waitsForLeader(),
      backUpTo: (disk, options) => this.#backUpTo(disk, options),
    });
  }

  get id(): NodeId {
    return this.#route.copy?.id ?? this.#deps.id;
  }

  /** Whether this handle is closed, or its group was removed. */
  get hasEnded(): boolean {
    return this.#end !== undefined;
  }

  propose(command: Uint8Array | string, options?: CallOptions & TermOption): Promise<Applied> {
    const { copy, isFull, place } = this.#route;
    const mustQueue = isFull || place.isProvisional === true || this.#queue?.hasWaiters === true;
    if (copy === undefined || mustQueue || this.#end !== undefined) {
      return this.#proposeAnywhere(command, options);
    }
    // The command is not kept for another attempt, which would cost every call a copy of it.
    return copy.propose(command, options).catch(this.#rethrow);
  }

  async read(query: unknown, options: ReadOptions = {}): Promise<Answered<unknown>> {
    const { route, clock, values } = this.#deps;
    const { copy } = route;
    let spentMs = 0;
    if (copy !== undefined && this.#end === undefined) {
      const startMs = clock.now();
      try {
        return await copy.read(query, options);
      } catch (error) {
        if (route.copy === copy && withoutEnd(error) === error) throw errorOfCall(error);
        spentMs = clock.now() - startMs;
      }
    }
    this.#check("reads", options);
    return this.#search("reads", reading(route.place.id, query, options, values), options, spentMs);
  }

  async snapshot(options: CallOptions = {}): Promise<SnapshotTaken> {
    this.#check("calls", options);
    // Whoever is about to copy the files here must not get the snapshot of another host instead.
    const { copy } = this.#route;
    if (copy !== undefined) return copy.snapshot(options).catch(this.#rethrow);
    return this.#search("calls", snapshotting(this.#route.place.id, this.#deps.values), options);
  }

  async transferLeadership(to?: NodeId, options: CallOptions = {}): Promise<NodeId> {
    this.#check("calls", options);
    return this.#search("calls", transferring(this.#route.place.id, to), options);
  }

  forgetLeader(): NodeId {
    if (this.#end !== undefined) throw this.#refusal();
    const { copy, leader } = this.#route;
    try {
      if (copy !== undefined) return copy.forgetLeader();
    } catch (error) {
      throw errorOfCall(error);
    }
    this.#route.doubt(leader);
    return leader;
  }

  status(): ReplicaStatus {
    const own = this.#route.copy?.status();
    const status: ReplicaStatus = own
      ? { hosted: "copy", ...own }
      : {
          ...absentStatus(this.#deps.id, this.#route),
          pending: { ...this.#pending },
          proposalBytes: this.#proposalBytes,
        };
    return this.#end === undefined ? status : { ...withoutLeadership(status), state: this.#end };
  }

  flightRecord(): Uint8Array | undefined {
    return this.#route.place.copy?.flightRecord();
  }

  subscribe(listener: (event: ReplicaEvent) => void): () => void {
    return this.#events.subscribe(listener);
  }

  /** Ends this handle only. The other hosts rely on the copy here, which runs until the host is closed. */
  async close(): Promise<void> {
    this.#stop("closed");
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Without a copy, a command may be with a leader that is not known here. */
  #waitsForLeader(): boolean {
    if (this.#queue?.isCongested === true) return true;
    for (const search of this.#searches) if (search.isElsewhere) return false;
    return this.#route.leader === none;
  }

  async #backUpTo(disk: Disk, options: CallOptions): Promise<SnapshotTaken> {
    this.#check("calls", options);
    const { copy } = this.#route;
    if (copy !== undefined) return backUpTo(copy, disk, options).catch(this.#rethrow);
    throw new RaftError(
      "unavailable",
      "this host has no voting copy of the group: use backUpGroup, which works on every host",
    );
  }

  async #proposeAnywhere(
    given: Uint8Array | string,
    options: CallOptions & TermOption = {},
  ): Promise<Applied> {
    const { clock, limits, path } = this.#deps;
    const { proposalCountMax = 65_536, proposalBytesMax = 64 * mebi } = limits;
    const { raft: { commandBytesMax = commandBytesDefault } = {} } = limits;
    if (this.#end !== undefined) throw this.#refusal();
    const scope = Scope.ofCall(clock, options, limits.callTimeoutMs ?? defaultCallTimeoutMs);
    const { ifTerm } = options;
    const refusal = ifTerm === undefined ? undefined : checkTerm(this.status(), ifTerm);
    if (refusal !== undefined) throw errorOfCall(refusal);
    const command = bytesOf("a command", given);
    if (command instanceof RaftError) throw command;
    const { length } = command;
    if (length > commandBytesMax) {
      const reason = `a command must have at most ${commandBytesMax} bytes: got ${length}`;
      throw new RaftError("too_large", reason);
    }
    const isTooMuch = this.#proposalBytes > 0 && this.#proposalBytes + length > proposalBytesMax;
    if (isTooMuch || this.#pending.proposals >= proposalCountMax) {
      return (this.#refusals ??= new Refusals(clock)).next();
    }
    const call = proposing(this.#route.place.id, command);
    const start = (): Promise<Applied> =>
      ifTerm === undefined
        ? this.#search(undefined, call, scope.left)
        : this.#proposeHere(call, scope.left, ifTerm);
    this.#queue ??= new CallQueue(clock, { path });
    this.#proposalBytes += length;
    this.#pending.proposals += 1;
    try {
      return await this.#queue.run(length, scope, start);
    } finally {
      this.#proposalBytes -= length;
      this.#pending.proposals -= 1;
    }
  }

  /** A command with `ifTerm` keeps its place among the others, but never leaves this host. */
  async #proposeHere(call: GroupCall<Applied>, left: CallOptions, ifTerm: Term): Promise<Applied> {
    const { copy } = this.#route;
    if (copy === undefined) throw errorOfCall(notLeaderOf(this.status(), ifTerm));
    const options: CallOptions & TermOption = { ...left, ifTerm };
    return call.here(copy, options).catch(this.#rethrow);
  }

  /** Throws unless another call of `kind` can be taken, with `options`. */
  #check(kind: CallKind, options: CallOptions): void {
    const refusal = this.#end === undefined ? checkCallOptions(options) : this.#refusal();
    if (refusal !== undefined) throw refusal;
    const { proposalCountMax = 65_536, readCountMax = 65_536 } = this.#deps.limits;
    const count = this.#pending[kind];
    if (count < (kind === "reads" ? readCountMax : proposalCountMax)) return;
    throw new RaftError("busy", `${count} ${kind} are pending`);
  }

  /** Counts the call as one of `kind` meanwhile, unless the caller does that. */
  async #search<Result>(
    kind: CallKind | undefined,
    call: GroupCall<Result>,
    options: CallOptions,
    spentMs = 0,
  ): Promise<Result> {
    const timeoutMs = options.timeoutMs ?? this.#deps.limits.callTimeoutMs ?? defaultCallTimeoutMs;
    const search = new Search(this.#deps, call, Math.max(0, timeoutMs - spentMs), options);
    this.#searches.add(search);
    if (kind !== undefined) this.#pending[kind] += 1;
    try {
      return await search.result;
    } catch (error) {
      throw errorOfCall(error);
    } finally {
      this.#searches.delete(search);
      if (kind !== undefined) this.#pending[kind] -= 1;
    }
  }

  #onEvent(event: ReplicaEvent): void {
    if (event.kind === "role-changed") this.#isLeading = event.role === "leader";
    if (event.kind === "leader-changed" && event.leader !== none) this.#onLeader(event.term);
    this.#events.emit(event);
  }

  /** Commands now go straight to the leader, and must not pass those that have gone to a follower. */
  #onLeader(term: Term): void {
    // After an election, the commands that are under way may be lost.
    const isElection = this.#term !== 0 && term !== this.#term;
    this.#term = term;
    if (isElection || this.#queue === undefined) return;
    const earlier = [...this.#searches].filter(({ isOnDetour }) => isOnDetour);
    if (earlier.length === 0) return;
    const ended = allEnded(earlier.map(({ result }) => result));
    void this.#queue.pause(new Scope(this.#deps.clock).within(detourMsMax, ended));
  }

  #onChange(): void {
    const { place, copy, leader, term } = this.#route;
    // A copy may lead already when it comes into use, or still when it goes out of use.
    if (copy === undefined && this.#isLeading) {
      this.#onEvent({ kind: "role-changed", term, role: "follower", reason: "removed" });
    } else if (copy !== undefined && leader === this.#deps.id && !this.#isLeading) {
      this.#onEvent({ kind: "role-changed", term, role: "leader" });
    }
    if (place.hosts.length === 0) {
      this.#stop("removed");
      this.#events.emit({ kind: "removed", by: none });
    } else for (const watcher of [...this.#watchers]) watcher();
  }

  #stop(end: "closed" | "removed"): void {
    if (this.#end !== undefined) return;
    this.#end = end;
    this.#unfollow();
    if (this.#isLeading) {
      for (const event of lastEventsOfLeader(this.#route.term)) this.#onEvent(event);
    }
    this.#refusals?.flush();
    this.#queue?.fail(this.#refusal());
    for (const search of this.#searches) search.stop(this.#refusal());
    for (const watcher of [...this.#watchers]) watcher();
    this.#deps.onEnd();
  }

  #refusal(): RaftError {
    const { name } = this.#route.place;
    return this.#end === "removed"
      ? new RaftError("removed", `the group ${name} was removed`)
      : new RaftError("closed", `this replica of the group ${name}, or its host, is closed`);
  }

  readonly #rethrow = (error: unknown): never => {
    throw errorOfCall(this.#end === undefined ? withoutEnd(error) : error);
  };
}

function refuseChange(): never {
  throw new RaftError(
    "invalid_change",
    "the hosts place the copies of a group: use add, drain or remove of host.members",
  );
}
