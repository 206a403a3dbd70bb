import { type LogIndex, type NodeId, RaftError } from "@quorate/core";
import type {
  AbortSignalLike,
  Answered,
  Applied,
  CallOptions,
  Proposer,
  Replica,
} from "@quorate/runtime";
import { Violation } from "../../checking/checker.ts";
import { type App, callOf } from "../apps/app.ts";
import type { AppCall, CallEnding, CallRecord } from "../apps/call.ts";
import type { Computer } from "../computers/computer.ts";
import { AppDefect } from "../checkers/one-log.ts";
import { Deadline, refusalDefect } from "../checkers/settlement.ts";
import { type Life, type Timeline, usPerMs } from "../ports/timeline.ts";
import type { WholeCoverage } from "../plan/coverage.ts";
import type { WholePlan } from "../plan/plan.ts";
import { hasLeases } from "../plan/timing.ts";

/** Where a call goes. */
export interface Callee<Query, Answer> extends Pick<Computer, "life" | "clock" | "isPaused"> {
  readonly replica: Replica<Query, Answer> | undefined;
}

/** What callers need from their world. */
export interface CallersWorld<Query, Answer> {
  readonly app: App<Query, Answer>;
  readonly plan: WholePlan;
  readonly timeline: Timeline;
  readonly coverage: WholeCoverage;
  host(node: NodeId): Callee<Query, Answer>;
  /** A call ended. */
  ended(record: CallRecord<Query, Answer>): void;
  broken(error: unknown): void;
}

/** A call to be made. */
export interface CallRequest {
  readonly client: number;
  readonly node: NodeId;
  readonly number: number;
  readonly timeoutMs: number;
  readonly abortMs: number;
}

/** A call that does not come from the workload of the service. */
export interface GivenCall<Query> {
  readonly call: AppCall<Query>;
  /** Proposes the command of a write in another way than by `replica.propose`. */
  readonly propose?: (replica: Proposer) => Promise<Applied>;
}

/** The abort signal of a client that stops waiting. */
export class CallerSignal implements AbortSignalLike {
  aborted = false;
  readonly #listeners = new Set<() => void>();

  addEventListener(_: "abort", listener: () => void): void {
    this.#listeners.add(listener);
  }

  removeEventListener(_: "abort", listener: () => void): void {
    this.#listeners.delete(listener);
  }

  abort(): void {
    this.aborted = true;
    for (const listener of this.#listeners) listener();
  }
}

/** Makes the calls of all clients, and records their outcomes. */
export class Callers<Query, Answer> {
  /** The writes in the order in which they reached their replicas. A pause can delay some of them. */
  readonly arrivedWrites: CallRecord<Query, Answer>[] = [];
  readonly #world: CallersWorld<Query, Answer>;
  readonly #records: CallRecord<Query, Answer>[] = [];
  readonly #pending = new Set<CallRecord<Query, Answer>>();
  #order = 0;
  /** For each client, the highest index in the log that it was told of. */
  readonly #told = new Map<number, LogIndex>();

  constructor(world: CallersWorld<Query, Answer>) {
    this.#world = world;
  }

  /** All calls, in the order in which they were made. */
  get records(): readonly CallRecord<Query, Answer>[] {
    return this.#records;
  }

  /** The calls that have not ended. */
  get pending(): readonly CallRecord<Query, Answer>[] {
    return [...this.#pending];
  }

  /** Takes over calls that have ended, as if they had been made one after the other at the start of time. */
  inherit(records: readonly CallRecord<Query, Answer>[]): void {
    for (const record of records) {
      const [order, endOrder] = [this.#order++, this.#order++];
      this.#records.push({ ...record, order, endOrder, at: 0, endAt: 0, atLeast: 0 });
    }
  }

  /** Makes a call. If no process accepts it, it has already ended. */
  make(request: CallRequest, given?: GivenCall<Query>): CallRecord<Query, Answer> {
    const { client, node, number } = request;
    const { app, plan, timeline, coverage } = this.#world;
    const call =
      given?.call ?? this.#prepared(request, trusted(plan, node, callOf(app, plan.seed, number)));
    const seesOwn = call.kind === "read" && call.seesOwn === true;
    const record: CallRecord<Query, Answer> = {
      client,
      node,
      number,
      call,
      order: this.#order++,
      endOrder: undefined,
      at: timeline.now,
      endAt: undefined,
      atLeast: seesOwn ? (this.#told.get(client) ?? 0) : 0,
      ending: { kind: "pending" },
    };
    this.#records.push(record);
    const { replica, life, clock } = this.#world.host(node);
    if (replica === undefined || life === undefined || clock === undefined) {
      coverage.count("call-to-dead-node");
      this.#end(record, { kind: "failed", code: "connection-refused" });
      return record;
    }
    this.#pending.add(record);
    const options = this.#optionsOf(request, life);
    timeline.reach(life, "call", () => {
      const deadline = new Deadline(clock, options.timeoutMs ?? plan.callTimeoutMs, {
        isProposal: record.call.kind === "write",
      });
      this.#hand(record, replica, options, { deadline, propose: given?.propose });
    });
    return record;
  }

  /** A process ended: its clients lose their connections, and the outcomes of their calls remain unknown. */
  lose(node: NodeId): void {
    for (const record of this.pending) {
      if (record.node !== node) continue;
      this.#end(record, { kind: "unknown", code: "connection-lost" });
    }
  }

  #prepared({ node, number }: CallRequest, call: AppCall<Query>): AppCall<Query> {
    const { app, plan, timeline } = this.#world;
    const told = { seed: plan.seed, node, number, nowMs: timeline.now / usPerMs };
    return app.prepared?.(call, { ...told, records: this.#records }) ?? call;
  }

  #optionsOf({ timeoutMs, abortMs }: CallRequest, life: Life): CallOptions {
    const options = timeoutMs === 0 ? {} : { timeoutMs };
    if (abortMs === 0) return options;
    const signal = new CallerSignal();
    this.#world.timeline.add(abortMs * usPerMs, "call", () => signal.abort(), life);
    return { ...options, signal };
  }

  #hand(
    record: CallRecord<Query, Answer>,
    replica: Replica<Query, Answer>,
    options: CallOptions,
    { deadline, propose }: { deadline: Deadline; propose: GivenCall<Query>["propose"] },
  ): void {
    const { call } = record;
    const { coverage } = this.#world;
    const isLeader = replica.status().role === "leader";
    if (call.kind === "write") {
      this.arrivedWrites.push(record);
      if (!isLeader) coverage.count("write-at-follower");
      (propose?.(replica) ?? replica.propose(call.command, options)).then(
        ({ index, result }: Applied) =>
          this.#settle(record, deadline, { kind: "applied", index, result }),
        (error: unknown) => this.#fail(record, deadline, error),
      );
      return;
    }
    const { query, consistency = "linearizable", stalenessMsMax } = call;
    const { atLeast } = record;
    if (atLeast > 0) coverage.count("read-at-least");
    if (stalenessMsMax !== undefined) coverage.count("read-bounded");
    else if (consistency === "local") coverage.count("read-local");
    else if (!isLeader) coverage.count("read-at-follower");
    else if (consistency === "lease") coverage.count("read-lease-at-leader");
    replica.read(query, { ...options, consistency, stalenessMsMax, atLeast }).then(
      ({ index, answer }: Answered<Answer>) =>
        this.#settle(record, deadline, { kind: "answered", index, answer }),
      (error: unknown) => this.#fail(record, deadline, error),
    );
  }

  #fail(record: CallRecord<Query, Answer>, deadline: Deadline, error: unknown): void {
    if (!(error instanceof RaftError)) {
      const { call, number } = record;
      const what = `call ${number}, a ${call.kind}, is rejected with ${String(error)}`;
      // A reader gets any error that its query throws; otherwise a call may only fail with a RaftError.
      const isQuery = call.kind === "read";
      this.#world.broken(
        isQuery ? new AppDefect(what, { cause: error }) : new Violation("contract", what),
      );
      return;
    }
    this.#check(refusalDefect(record.call.kind, error));
    const { code, outcome } = error;
    const isSafe = outcome === "not-applied" || record.call.kind === "read";
    this.#settle(record, deadline, { kind: isSafe ? "failed" : "unknown", code });
  }

  /** The replica ended the call. */
  #settle(record: CallRecord<Query, Answer>, deadline: Deadline, ending: CallEnding<Answer>): void {
    // In a paused process, only `close` still ends calls, and that may be after their deadlines.
    const { isPaused } = this.#world.host(record.node);
    if (record.ending.kind === "pending" && !isPaused) this.#check(deadline.defect);
    this.#end(record, ending);
  }

  #check(defect: Violation | undefined): void {
    if (defect !== undefined) this.#world.broken(defect);
  }

  #end(record: CallRecord<Query, Answer>, ending: CallEnding<Answer>): void {
    // Nobody hears what a process reports after its end.
    if (record.ending.kind !== "pending") return;
    this.#pending.delete(record);
    record.ending = ending;
    record.endOrder = this.#order++;
    record.endAt = this.#world.timeline.now;
    if (ending.kind === "applied") {
      const { app, coverage } = this.#world;
      coverage.countKnown(app.happening?.(record.call, ending.result) ?? "");
    }
    if ("index" in ending) {
      const { client } = record;
      this.#told.set(client, Math.max(this.#told.get(client) ?? 0, ending.index));
    }
    this.#world.ended(record);
  }
}

/** The call without what relies on clocks, unless `node` has leases, and so its clock is reliable. */
function trusted<Query>(plan: WholePlan, node: NodeId, call: AppCall<Query>): AppCall<Query> {
  if (hasLeases(plan, node) || call.kind === "write") return call;
  const { stalenessMsMax: _, ...unbounded } = call;
  return call.consistency === "lease" ? { ...unbounded, consistency: "linearizable" } : unbounded;
}
