import { isError, type NodeId, type RaftError, type RoleKind, type Term } from "@quorate/core";
import {
  type Answered,
  type Applied,
  type CallOptions,
  ForwardingReplica,
  type MembersView,
  type MemberWish,
  passive,
  type ReadOptions,
  type Replica,
  type ReplicaEvent,
  type ReplicaMembers,
  type SnapshotTaken,
} from "@quorate/runtime";
import { failSpan, type Span, type Tracer } from "./spans.ts";

/**
 * Wraps a replica so that each call becomes a span of `tracer`, as a child of the span that is active when
 * the call is made. Pass your own tracer, or the one that `registeredTracer` finds.
 *
 * - `quorate.propose` is a write.
 * - `quorate.read` is a read.
 * - `quorate.snapshot` is a caller's wait for a snapshot.
 * - `quorate.transfer_leadership` is a handover to another member.
 * - `quorate.change_members` includes the time for a new member to catch up.
 *
 * What the replica does by itself starts new traces. The steps of snapshots are recorded once they are over.
 *
 * - `quorate.election` lasts from when the replica starts to campaign until it has won or given up.
 * - `quorate.snapshot.take` writes a snapshot.
 * - `quorate.snapshot.send` sends one to another member.
 * - `quorate.snapshot.receive` receives one.
 * - `quorate.snapshot.restore` loads one.
 *
 * Every span has the attributes `quorate.node` and `quorate.term`, and those about a log entry have
 * `quorate.index`. A span that has failed also has `quorate.code` and `quorate.outcome`.
 */
export function withTracing<Query, Answer>(
  replica: Replica<Query, Answer>,
  tracer: Tracer,
): Replica<Query, Answer> {
  return new TracedReplica(replica, tracer);
}

class TracedReplica<Query, Answer> extends ForwardingReplica<Query, Answer> {
  readonly members: ReplicaMembers;
  readonly #replica: Replica<Query, Answer>;
  readonly #tracer: Tracer;
  #election: Span | undefined;
  /** The newest term that was reported. */
  #term: Term;

  constructor(replica: Replica<Query, Answer>, tracer: Tracer) {
    super(replica);
    this.#replica = replica;
    this.#tracer = tracer;
    this.members = this.#traced(replica.members);
    this.#term = replica.status().term;
    replica.subscribe(passive((event) => this.#onEvent(event)));
  }

  override propose(command: Uint8Array | string, options?: CallOptions): Promise<Applied> {
    return this.#span("propose", { bytes: command.length }, async (span) => {
      const applied = await this.#replica.propose(command, options);
      span.setAttribute("quorate.index", applied.index);
      return applied;
    });
  }

  override read(query: Query, options?: ReadOptions): Promise<Answered<Answer>> {
    const { consistency = "linearizable" } = options ?? {};
    return this.#span("read", { consistency }, async (span) => {
      const answered = await this.#replica.read(query, options);
      span.setAttribute("quorate.index", answered.index);
      return answered;
    });
  }

  override snapshot(options?: CallOptions): Promise<SnapshotTaken> {
    return this.#span("snapshot", {}, async (span) => {
      const taken = await this.#replica.snapshot(options);
      span.setAttribute("quorate.index", taken.index);
      return taken;
    });
  }

  override transferLeadership(to?: NodeId, options?: CallOptions): Promise<NodeId> {
    return this.#span("transfer_leadership", {}, async (span) => {
      const leader = await this.#replica.transferLeadership(to, options);
      span.setAttribute("quorate.leader", leader);
      return leader;
    });
  }

  override async close(): Promise<void> {
    await this.#replica.close();
    this.#endElection("closed");
  }

  #traced(members: ReplicaMembers): ReplicaMembers {
    const change = async (
      kind: MemberWish["kind"],
      make: () => Promise<MembersView>,
    ): Promise<MembersView> => await this.#span("change_members", { change: kind }, make);
    return {
      list: () => members.list(),
      plan: (wish, options) => members.plan(wish, options),
      add: (member, options) => change("add", () => members.add(member, options)),
      remove: (id, options) => change("remove", () => members.remove(id, options)),
      promote: (id, options) => change("promote", () => members.promote(id, options)),
      demote: (id, options) => change("demote", () => members.demote(id, options)),
      replace: (id, by, options) => change("replace", () => members.replace(id, by, options)),
      set: (wanted, options) => change("set", () => members.set(wanted, options)),
      update: (member, options) => change("update", () => members.update(member, options)),
      change: (wish, options) => change(wish.kind, () => members.change(wish, options)),
    };
  }

  async #span<T>(
    name: string,
    attributes: Readonly<Record<string, string | number>>,
    work: (span: Span) => Promise<T>,
  ): Promise<T> {
    const span = this.#start(name, attributes);
    try {
      return await work(span);
    } catch (error) {
      failSpan(span, error, isError(error) ? error.message : "");
      throw error;
    } finally {
      span.setAttribute("quorate.term", this.#term);
      span.end();
    }
  }

  /** Starts a span: now, as a child of the active one, or as a new trace, at `startTime`. */
  #start(
    name: string,
    attributes: Readonly<Record<string, string | number>>,
    startTime?: number,
  ): Span {
    const named: Record<string, string | number> = { "quorate.node": this.id };
    for (const [key, value] of Object.entries(attributes)) named[`quorate.${key}`] = value;
    const own = startTime === undefined ? {} : { startTime, root: true };
    return this.#tracer.startSpan(`quorate.${name}`, { attributes: named, ...own });
  }

  #onEvent(event: ReplicaEvent): void {
    if ("term" in event) this.#term = Math.max(this.#term, event.term);
    switch (event.kind) {
      case "role-changed":
        this.#onRole(event.role, event.term);
        break;
      case "snapshot-taken":
        this.#over("take", event.ms, { index: event.index, bytes: event.bytes });
        break;
      case "snapshot-sent":
        this.#over("send", event.ms, { peer: event.peer, index: event.index });
        break;
      case "snapshot-received": {
        const { peer, index, bytes } = event;
        this.#over("receive", event.ms, { peer, index, bytes });
        break;
      }
      case "snapshot-restored":
        this.#over("restore", event.ms, { index: event.index });
        break;
      case "snapshot-failed":
        this.#over("take", 0, {}, event.error);
        break;
      case "snapshot-given-up":
        this.#over("send", 0, { peer: event.peer }, event.error);
        break;
      default:
        break;
    }
  }

  #onRole(role: RoleKind, term: Term): void {
    // The only voter of a group becomes leader before anybody hears that it was a candidate.
    if (role !== "follower") this.#election ??= this.#start("election", { term }, Date.now());
    if (role === "follower" || role === "leader") this.#endElection(role);
  }

  /** Records the span of a snapshot step that has just ended and took `ms` milliseconds. */
  #over(
    step: string,
    ms: number,
    attributes: Readonly<Record<string, string | number>>,
    error?: RaftError,
  ): void {
    const now = Date.now();
    const span = this.#start(`snapshot.${step}`, attributes, now - ms);
    span.setAttribute("quorate.term", this.#term);
    if (error !== undefined) failSpan(span, error, error.message);
    span.end(now);
  }

  #endElection(role: string): void {
    const span = this.#election;
    if (span === undefined) return;
    this.#election = undefined;
    span.setAttribute("quorate.role", role);
    span.setAttribute("quorate.term", this.#term);
    span.end();
  }
}
