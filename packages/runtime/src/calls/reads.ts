import {
  assert,
  type LogIndex,
  type Message,
  none,
  RaftError,
  type ReadId,
  type ReadIndexResponse,
  type ReadState,
  type Term,
} from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";
import { abortedUntouched, listen } from "../options/abort-signal.ts";
import type { Requester } from "../state/apply-queue.ts";
import type { DeadlineKey, Expiring } from "../time/deadlines.ts";
import { Lease, type LeaseStart } from "./lease.ts";
import { ReadIndexCache, type Moment } from "./read-index-cache.ts";
import type { Timer } from "../api/ports.ts";
import { clockTrustOf } from "../options/read-lease.ts";
import { type ReadDemand, readDemandOf } from "../options/read.ts";
import type { AbortSignalLike, Answered, ReadOptions } from "../api/replica.ts";
import { retrying, routinely } from "../time/routine.ts";
import { type Context, currentContext } from "../time/context.ts";
import { LazyMap } from "../time/lazy-collections.ts";
import type { CoreOf } from "../api/core.ts";

type UsedComponents = ComponentsWith<"network" | "state" | "peers" | "leadership", CoreOf<"calls">>;

/** A read that waits for its answer. */
class Read implements Requester<unknown, unknown>, Expiring {
  readonly query: unknown;
  context: Context | undefined = undefined;
  /** The core's id for the request for a read index that this read shares, or `none` before that request. */
  readId: ReadId = none;
  /** The index that must be applied before it is answered. */
  readIndex: LogIndex;
  /** The term whose lease it relies on, or `none`. */
  leaseTerm: Term = none;
  deadlineKey: DeadlineKey | undefined = undefined;
  isSettled = false;
  unlisten: (() => void) | undefined = undefined;
  readonly #table: Reads;
  readonly #resolve: (answered: Answered<unknown>) => void;
  readonly #reject: (error: unknown) => void;

  constructor(
    table: Reads,
    query: unknown,
    atLeast: LogIndex,
    resolve: (answered: Answered<unknown>) => void,
    reject: (error: unknown) => void,
  ) {
    this.#table = table;
    this.query = query;
    this.readIndex = atLeast;
    this.#resolve = resolve;
    this.#reject = reject;
  }

  onAnswer(index: LogIndex, answer: unknown): void {
    assert(index >= this.readIndex, "I11: a read is answered only once its index is applied");
    if (!this.#table.stands(this)) return;
    if (!this.#table.release(this)) return;
    this.#table.outcomes.answered++;
    this.#resolve({ index, answer });
  }

  onError(error: unknown): void {
    if (!this.#table.release(this)) return;
    this.#table.outcomes.failed++;
    this.#reject(error);
  }

  onDeadline(): void {
    this.onError(
      new RaftError(
        "unavailable",
        "the read was not answered in time: is a majority of the group running?",
      ),
    );
  }
}

/** How many requests that the core has given up are kept for a late answer. */
const overdueCountMax = 1024;

/** A requested read index. */
interface PendingReadIndex {
  readonly began: Moment;
  readonly term: Term;
  /** Present only on a leader with `leaseReads`. */
  readonly leaseStart: LeaseStart | undefined;
  /** The reads that share it; empty if it was requested to renew the evidence. */
  readonly reads: Set<Read>;
}

/**
 * The reads that wait for an answer (thesis §6.4).
 *
 *     arrived ──readIndex──► asked ──confirmed──► waiting to be applied ──► answered
 *      │   └──────◄── refused ───┘                  ▲             │
 *      ├───── what is known is young enough ────────┘             │
 *      └──────────────────────◄── the lease is over ──────────────┘
 *
 * The reads of one loop iteration share one read index: it is requested after the last of them arrived, so
 * it covers every write that was acknowledged before any of them. Each confirmed read index is evidence with
 * which other reads are answered without asking: those that accept a slightly old state and, on a leader, as
 * long as nobody else can have been elected since, those that rely on its lease. After such a query was
 * answered, the lease is checked again; if it is no longer certain, the read is treated like any other.
 *
 * Evidence that is in use is renewed in the background at half its maximum age, so that under a steady load
 * no read has to wait for a round of heartbeats.
 */
export class Reads {
  /** The outcomes of reads that have settled, or were refused. */
  readonly outcomes: { answered: number; failed: number } = { answered: 0, failed: 0 };
  readonly #components: UsedComponents;
  readonly #cache: ReadIndexCache;
  /** Present only with `leaseReads`. */
  readonly #lease: Lease | undefined;
  readonly #pending = new Set<Read>();
  #arrived = new Set<Read>();
  readonly #asked = new Map<ReadId, PendingReadIndex>();
  /** The requests that the core has given up, oldest first. Their reads are also part of later requests. */
  readonly #overdue = new LazyMap<ReadId, PendingReadIndex>();
  /** Whether to request a read index although no read waits for it. */
  #renews = false;
  /** Whether a follower has asked this node for a read index since the last tick. */
  #wasAsked = false;
  #retry: Timer | undefined;

  constructor(components: UsedComponents) {
    const { options } = components;
    this.#components = components;
    this.#cache = new ReadIndexCache(components.clock, clockTrustOf(options));
    this.#lease = options.leaseReads ? new Lease(components, this.#cache) : undefined;
  }

  get count(): number {
    return this.#pending.size;
  }

  /**
   * The read that has waited longest; undefined if none waits. A local read that waits for the next entry to be
   * written, as a live query does, is held up by nothing, and does not count.
   */
  get oldest(): unknown {
    for (const read of this.#pending) {
      const isNext = read.readIndex === this.#components.node.lastIndex + 1;
      if (!isNext || read.readId !== none || this.#arrived.has(read)) return read;
    }
    return undefined;
  }

  /** Accepts a read, which settles within `timeoutMs`. */
  submit(query: unknown, options: ReadOptions, timeoutMs: number): Promise<Answered<unknown>> {
    return new Promise((resolve, reject) => {
      const demand = readDemandOf(options, this.#components.options.leaseReads);
      if (demand instanceof RaftError) {
        this.outcomes.failed++;
        reject(demand);
        return;
      }
      if (this.#pending.size >= this.#components.options.readCountMax) {
        this.outcomes.failed++;
        reject(new RaftError("busy", `${this.#pending.size} reads are pending`));
        return;
      }
      const read = new Read(this, query, demand.atLeast, resolve, reject);
      read.context = currentContext(this.#components.clock);
      this.#pending.add(read);
      read.deadlineKey = this.#components.peers.deadlines.add(read, timeoutMs);
      if (options.signal !== undefined) this.#listen(read, options.signal);
      if (!read.isSettled) this.#begin(read, demand);
    });
  }

  /**
   * Requests a read index from the core for all reads that have arrived, unless a leader has just refused
   * one.
   */
  request(): void {
    if (this.#retry !== undefined || (this.#arrived.size === 0 && !this.#renews)) return;
    this.#renews = false;
    const { node } = this.#components;
    // Taken before the core is asked, and therefore before anything is sent.
    const began = this.#cache.moment();
    let readId: ReadId;
    try {
      readId = node.readIndexInTerm();
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
      // The core cannot take a read yet. The loop calls this method again whenever the core has changed.
      return;
    }
    assert(!this.#asked.has(readId), "I11: each request for a read index has an id of its own");
    assert(this.#arrived.size <= this.#pending.size, "only pending reads wait for a read index");
    for (const read of this.#arrived) read.readId = readId;
    const leaseStart = this.#lease?.startAt(began);
    this.#asked.set(readId, { began, term: node.term, leaseStart, reads: this.#arrived });
    this.#arrived = new Set();
  }

  /** The core confirmed reads, or gave them up. Confirmed reads wait for the apply queue to run. */
  onReadStates(states: readonly ReadState[]): void {
    if (states.length === 0) return;
    for (const { readId, index } of states) {
      const question = this.#asked.get(readId);
      if (question === undefined) continue;
      this.#asked.delete(readId);
      const { began, leaseStart, reads } = question;
      if (index !== none) this.#cache.note({ began, index });
      if (index !== none && leaseStart !== undefined) this.#lease?.onConfirmed(leaseStart);
      for (const read of reads) {
        if (index === none) this.#arrived.add(read);
        else this.#await(read, index);
      }
      if (index === none && this.#arrived.size > 0) this.#backOff();
      if (index === none && this.#overdue.size < overdueCountMax) {
        this.#overdue.set(readId, question);
      }
    }
    this.#pruneOverdue();
  }

  onMessage(message: Message): void {
    if (message.kind === "read-index") this.#wasAsked = true;
    else if (message.kind === "read-index-response") this.#onResponse(message);
    else if (message.kind === "heartbeat-response") this.#lease?.onAnswer(message.readRound);
  }

  /**
   * Requests a read index at this tick if followers are reading. Their reads may need no round of heartbeats,
   * but without writes, only the duration of such rounds shows a leader that it is far from the others.
   */
  onTicks(): void {
    this.#renews ||=
      this.#wasAsked && this.#asked.size === 0 && this.#components.node.role === "leader";
    this.#wasAsked = false;
  }

  /**
   * Uses a leader's answer to a request that the core has given up, as it does after an election timeout. If
   * every answer took that long, no read would succeed otherwise. The answer covers only the writes before
   * its own request, so it serves no later read, and is evidence for the time of that request.
   */
  #onResponse({ readId, term, index }: ReadIndexResponse): void {
    const late = this.#overdue.get(readId);
    if (late === undefined || late.term !== term || index === none) return;
    this.#overdue.delete(readId);
    this.#cache.note({ began: late.began, index });
    for (const read of late.reads) {
      const lacksIndex =
        this.#arrived.delete(read) || this.#asked.get(read.readId)?.reads.delete(read) === true;
      if (lacksIndex) this.#await(read, index);
    }
  }

  /** The process was paused: anything confirmed or requested before no longer counts as evidence. */
  onPause(): void {
    this.#cache.onPause();
  }

  /** Asks again without further delay: another leader may now be known. */
  retry(): void {
    this.#retry?.cancel();
    this.#retry = undefined;
    if (this.#arrived.size > 0) this.#components.loop.wake();
  }

  /** Settles everything with `error`. */
  stop(error: RaftError): void {
    this.#retry?.cancel();
    for (const read of [...this.#pending]) read.onError(error);
  }

  /** Whether the answer to `read` may be returned. If not, the read is tried again. */
  stands(read: Read): boolean {
    if (read.isSettled || read.leaseTerm === none) return true;
    if (read.leaseTerm === this.#leaseTerm()) return true;
    read.leaseTerm = none;
    this.#arrive(read);
    return false;
  }

  /** Removes `read`, which is about to settle. Returns false if it already has. */
  release(read: Read): boolean {
    if (read.isSettled) return false;
    read.isSettled = true;
    this.#pending.delete(read);
    this.#arrived.delete(read);
    this.#asked.get(read.readId)?.reads.delete(read);
    this.#components.state.queue.forget(read);
    this.#components.peers.deadlines.remove(read.deadlineKey);
    read.unlisten?.();
    return true;
  }

  /** Forgets the oldest overdue requests, as far as their reads have settled. */
  #pruneOverdue(): void {
    for (const [readId, { reads }] of this.#overdue) {
      for (const read of reads) {
        if (!read.isSettled) return;
        reads.delete(read);
      }
      this.#overdue.delete(readId);
    }
  }

  #begin(read: Read, { consistency }: ReadDemand): void {
    switch (consistency.kind) {
      case "linearizable":
        this.#arrive(read);
        break;
      case "lease": {
        const term = this.#leaseTerm();
        if (term === none) {
          this.#arrive(read);
          break;
        }
        read.leaseTerm = term;
        // During the lease no other node can acknowledge a write, so the commit index covers all of them.
        this.#answer(read, this.#components.node.commitIndex);
        break;
      }
      case "local": {
        const { stalenessMsMax } = consistency;
        if (stalenessMsMax === Number.POSITIVE_INFINITY) {
          this.#answer(read, none);
          break;
        }
        const index = this.#indexWithin(stalenessMsMax);
        if (index === undefined) this.#arrive(read);
        else this.#answer(read, index);
        break;
      }
    }
  }

  /**
   * The term in which this node certainly is the leader, and the only one to acknowledge writes, or `none`.
   */
  #leaseTerm(): Term {
    const lease = this.#lease?.held();
    if (lease === undefined) return none;
    assert(this.#components.node.role === "leader", "I11: only a leader has a lease");
    if (this.#components.leadership.own.hasTransferred) return none;
    this.#renewAfter(lease.ageMs, lease.lengthMs);
    return this.#components.node.term;
  }

  /**
   * A state that has been applied up to this index is at most `ageMsMax` old; undefined if no such index is
   * known.
   */
  #indexWithin(ageMsMax: number): LogIndex | undefined {
    const fact = this.#cache.newest();
    if (fact === undefined || fact.ageMs > ageMsMax) return undefined;
    this.#renewAfter(fact.ageMs, ageMsMax);
    return fact.index;
  }

  /** Requests newer evidence in good time, unless a request is already in progress. */
  #renewAfter(ageMs: number, ageMsMax: number): void {
    if (this.#renews || 2 * ageMs < ageMsMax || this.#asked.size > 0) return;
    this.#renews = true;
    this.#components.loop.wake();
  }

  #arrive(read: Read): void {
    this.#arrived.add(read);
    this.#components.loop.wake();
  }

  /** Answers `read` once `index` is applied, which may already be the case. */
  #answer(read: Read, index: LogIndex): void {
    this.#await(read, index);
    this.#components.loop.resume(() => this.#components.state.queue.run());
  }

  #await(read: Read, index: LogIndex): void {
    assert(!read.isSettled, "a read that has settled does not reach the state machine");
    read.readIndex = Math.max(read.readIndex, index);
    this.#components.state.queue.ask(read);
  }

  #listen(read: Read, signal: AbortSignalLike): void {
    const unlisten = listen(signal, () =>
      read.onError(abortedUntouched("the read was aborted", signal.reason)),
    );
    if (unlisten instanceof RaftError) read.onError(unlisten);
    else read.unlisten = unlisten;
  }

  #backOff(): void {
    this.#retry ??= this.#components.loop.after(this.#components.options.retryMs, () => {
      this.#retry = undefined;
      this.#components.loop.wake();
    });
    routinely(this.#retry, retrying);
  }
}
