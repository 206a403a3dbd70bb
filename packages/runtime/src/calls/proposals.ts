import {
  at,
  type Entry,
  type LogIndex,
  type NodeId,
  none,
  RaftError,
  type RaftNode,
} from "@quorate/core";
import { type ForwardResult, type Runs, RunWriter } from "@quorate/wire";
import { listen } from "../options/abort-signal.ts";
import { bytesOf } from "../options/bytes.ts";
import type { ProposalOptions } from "../options/call.ts";
import { AppendedProposals } from "./appended.ts";
import type { Deadlines } from "../time/deadlines.ts";
import type { RequestId } from "./forwarding.ts";
import { HeldProposals, type Guards } from "./held-proposals.ts";
import type { Clock, Timer } from "../api/ports.ts";
import {
  abortOf,
  expiryOf,
  type Place,
  Proposal,
  type Reply,
  supersededBy,
  settled,
  sizeHint,
  waiting,
} from "./proposal.ts";
import type { ProposalMonitor } from "./proposal-monitor.ts";
import type { AbortSignalLike, Applied } from "../api/replica.ts";
import { SharedDeadline } from "../time/shared-deadline.ts";
import { retrying, routinely } from "../time/routine.ts";

/** How much may be pending at once, and how long refused commands wait. */
export interface ProposalLimits {
  readonly proposalCountMax: number;
  readonly proposalBytesMax: number;
  readonly commandBytesMax: number;
  readonly retryMs: number;
}

/** What the table of proposals works with. */
export interface ProposalsDeps extends Guards {
  readonly node: RaftNode;
  readonly clock: Clock;
  readonly deadlines: Deadlines;
  /** Gets the records of the commands that are appended. */
  readonly runs: Runs;
  /** Gets each full buffer of copies that have all been appended, and their number. */
  readonly onBufferDone?: ((buffer: ArrayBufferLike, count: number) => void) | undefined;
  /** Why this replica accepts no command now; undefined if it does. */
  refusal(): RaftError | undefined;
  /** Why this replica never accepts `command`; undefined if it may. */
  refusalOf(command: Uint8Array): RaftError | undefined;
  /** Why the present members cannot take `command`, or that it must wait; undefined if they can. */
  check?(command: Uint8Array): RaftError | "wait" | undefined;
  /** Whether the leader still has to record who founded the group: no command may come before that. */
  isBootstrapping(): boolean;
  /** Forwards a command to another node. Returns the id of the request, or `none` if it was not sent. */
  forward(leader: NodeId, command: Uint8Array, timeoutMs: number): RequestId;
  /** The size of the largest message that a stalled follower has not acknowledged, or 0. */
  unacknowledgedBytes?(): number;
  /** The core has new work. */
  wake(): void;
  /** Runs `work`, which a timer delayed, as a separate event. */
  resume(work: () => void): void;
  /** Follows commands through their stages, if anybody observes them. */
  readonly monitor?: ProposalMonitor<Proposal> | undefined;
}

/** The codes that mean that another node, or the same one a little later, may accept the command. */
const retryable: ReadonlySet<string> = new Set([
  "not_leader",
  "leader_not_ready",
  "transferring",
  "disk_full",
  // The leader ended while the command waited there. This replica is not closed.
  "closed",
]);

/** The commands that were accepted and have not settled. */
export class Proposals {
  /** The outcomes of settled commands of this replica's own users. */
  readonly outcomes: { applied: number; notApplied: number; unknown: number } = {
    applied: 0,
    notApplied: 0,
    unknown: 0,
  };
  readonly #deps: ProposalsDeps;
  readonly #limits: ProposalLimits;
  #count = 0;
  #bytes = 0;
  readonly #waiting = new Set<Proposal>();
  readonly #held: HeldProposals;
  readonly #proposed = new AppendedProposals();
  /** The place that the commands of the latest term share. */
  #inLog: Place & { readonly kind: "proposed" } = { kind: "proposed", term: none };
  readonly #forwarded = new Map<RequestId, Proposal>();
  readonly #writer: RunWriter;
  /** The deadline of the latest command. */
  #deadline: SharedDeadline<Proposal> | undefined;
  #retry: Timer | undefined;
  readonly #onExpired = (proposal: Proposal): void => {
    if (proposal.place === settled) return;
    const { node } = this.#deps;
    const bytes = this.#deps.unacknowledgedBytes?.();
    if (this.#held.delete(proposal)) this.#settle(proposal, this.#held.delay());
    else this.#settle(proposal, expiryOf(proposal, node, this.#deps.refusal(), bytes));
  };

  constructor(limits: ProposalLimits, deps: ProposalsDeps) {
    this.#deps = deps;
    this.#limits = limits;
    this.#writer = new RunWriter(deps.runs, deps.onBufferDone);
    this.#held = new HeldProposals({
      memory: deps.memory,
      lag: deps.lag,
      dispatch: (proposal) => this.#dispatch(proposal),
      refuse: (proposal, error) => this.#settle(proposal, error),
    });
  }

  /** The number of pending commands. */
  get count(): number {
    return this.#count;
  }

  /** The total length of pending commands. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Accepts a command from a user of this replica. Without a leader, it waits for one. */
  submit(
    command: Uint8Array | string,
    timeoutMs: number,
    { signal, overtakes = false, isInternal = false }: ProposalOptions,
    resolve: Proposal["resolve"],
    reject: Proposal["reject"],
  ): void {
    const bytes = bytesOf("a command", command);
    const own = bytes instanceof RaftError ? bytes : this.#admit(bytes, isInternal);
    const proposal = this.#accept(own, timeoutMs, resolve, reject, false);
    if (proposal === undefined) return;
    proposal.overtakes = overtakes;
    if (signal === undefined || this.#listen(proposal, signal)) this.#handOver(proposal);
  }

  /** Accepts a command that another node forwarded here because this one leads; refuses it if it does not. */
  submitRemote(command: Uint8Array, timeoutMs: number, reply: Reply): void {
    const proposal = this.#accept(this.#admit(command, false), timeoutMs, reply, reply, true);
    if (proposal !== undefined) this.#handOver(proposal);
  }

  /** Lets the time of the latest commands run. Call this at the end of a turn that woke the core. */
  startDeadline(): void {
    this.#deadline?.start(this.#deps.clock);
    this.#deadline = undefined;
  }

  /** Retries commands that are held, or wait for a leader: one may now be known. */
  retry(): void {
    const now = this.#deps.clock.now();
    this.#held.retry(now);
    if (this.#held.count > 0) this.#retrySoon();
    if (this.#deps.node.leader === none) return;
    for (const proposal of this.#waiting) {
      // Deadlines are noticed late, and a command that can no longer meet its own must not hold up others.
      if (proposal.deadlineAt <= now) this.#onExpired(proposal);
      else if (!this.#dispatch(proposal)) return;
    }
  }

  /** The core was told of applied entries, which makes room for commands that wait for the state machine. */
  onApplied(): void {
    if (this.#held.waitsForApply) this.#held.retry(this.#deps.clock.now());
  }

  /** Successive `entries` were applied: settles the commands that were proposed at their indexes. */
  onEntriesApplied(entries: readonly Entry[], results: readonly (Uint8Array | undefined)[]): void {
    const firstIndex = at(entries, 0).index;
    const due = this.#proposed.takeUpTo(firstIndex + entries.length - 1);
    for (let place = 0; place < due.length; place++) {
      const proposal = due[place];
      if (proposal?.place.kind !== "proposed") continue;
      const entry = at(entries, proposal.index - firstIndex);
      const result = results[proposal.index - firstIndex];
      // The index alone proves nothing: another leader may have put its own entry there (§5.3).
      if (proposal.place.term === entry.term && result !== undefined) {
        this.#settle(proposal, { index: entry.index, result: apartFrom(entry, result) });
      } else this.#settle(proposal, supersededBy(entry, proposal.place.term));
    }
  }

  /**
   * A snapshot replaced the log up to `index`: the outcomes of this replica's commands in that part stay
   * unknown.
   */
  onRestored(index: LogIndex): void {
    for (const proposal of this.#proposed.takeUpTo(index)) {
      const message = `a snapshot replaced index ${proposal.index}, so what was there is not known`;
      this.#settle(proposal, new RaftError("leadership_lost", message));
    }
  }

  /** `peer` reports the outcome of a command that was forwarded to it. */
  onResult(peer: NodeId, result: ForwardResult): void {
    const proposal = this.#forwarded.get(result.requestId);
    if (proposal === undefined || proposal.place.kind !== "forwarded") return;
    if (proposal.place.leader !== peer) return;
    if (result.ok) {
      this.#settle(proposal, { index: result.index, result: result.result });
      return;
    }
    const error = new RaftError(result.code, result.message, { leader: result.leader });
    if (!retryable.has(result.code)) {
      this.#settle(proposal, error);
      return;
    }
    proposal.lastRefusal = error;
    this.#leave(proposal);
    this.#wait(proposal);
  }

  /** The connection to `peer` was lost, and possibly the commands forwarded to it, or its answers. */
  onDisconnected(peer: NodeId): void {
    for (const proposal of this.#forwarded.values()) {
      if (proposal.place.kind !== "forwarded" || proposal.place.leader !== peer) continue;
      const lost = `the connection to leader ${peer} was lost${sizeHint(proposal.bytes)}`;
      this.#settle(proposal, new RaftError("leadership_lost", lost));
    }
  }

  /**
   * Settles everything: with `untouched` for commands that were never handed over, and `pending` for the
   * rest.
   */
  stop(untouched: RaftError, pending: RaftError): void {
    this.#retry?.cancel();
    for (const proposal of this.#held.all()) this.#settle(proposal, untouched);
    for (const proposal of [...this.#waiting]) this.#settle(proposal, untouched);
    for (const proposal of this.#proposed.takeFrom(none)) this.#settle(proposal, pending);
    for (const proposal of [...this.#forwarded.values()]) this.#settle(proposal, pending);
  }

  #accept(
    own: Uint8Array | RaftError,
    timeoutMs: number,
    resolve: Proposal["resolve"],
    reject: Proposal["reject"],
    remote: boolean,
  ): Proposal | undefined {
    if (own instanceof RaftError) {
      if (!remote) this.#tally(own);
      reject(own);
      return undefined;
    }
    const proposal = new Proposal(own, resolve, reject, remote);
    if (this.#deadline?.join(proposal, timeoutMs) !== true) {
      this.startDeadline();
      this.#deadline = new SharedDeadline(
        this.#deps.deadlines,
        timeoutMs,
        this.#onExpired,
        proposal,
      );
    }
    proposal.deadline = this.#deadline;
    this.#count++;
    this.#bytes += own.length;
    this.#deps.monitor?.accepted(proposal);
    return proposal;
  }

  /** Returns the bytes to keep for `command`, or the reason why it is not accepted. */
  #admit(command: Uint8Array, isImmutable: boolean): Uint8Array | RaftError {
    const refusal = this.#refusal(command);
    if (refusal !== undefined) return refusal;
    const { role, term, lastIndex } = this.#deps.node;
    // A leader always copies, because that also encodes its next entry.
    if (isImmutable && role !== "leader") return command;
    try {
      return this.#writer.copy(command, term, lastIndex + 1);
    } catch (cause) {
      return new RaftError("invalid_argument", "the command cannot be copied", { cause });
    }
  }

  /** Lets `signal` abort `proposal`. If that is not possible, settles it and returns false. */
  #listen(proposal: Proposal, signal: AbortSignalLike): boolean {
    const unlisten = listen(signal, () =>
      this.#deps.resume(() => this.#settle(proposal, abortOf(proposal, signal.reason))),
    );
    if (unlisten instanceof RaftError) {
      this.#settle(proposal, unlisten);
      return false;
    }
    proposal.unlisten = unlisten;
    return true;
  }

  #refusal(command: Uint8Array): RaftError | undefined {
    const { proposalCountMax, proposalBytesMax, commandBytesMax } = this.#limits;
    const problem = this.#deps.refusalOf(command);
    if (problem !== undefined) return problem;
    if (command.length > commandBytesMax) {
      return new RaftError(
        "too_large",
        `a command must have at most ${commandBytesMax} bytes: got ${command.length}`,
      );
    }
    const isTooMany = this.#count >= proposalCountMax;
    const isTooMuch = this.#count > 0 && this.#bytes + command.length > proposalBytesMax;
    if (!isTooMany && !isTooMuch) return this.#deps.refusal();
    if (this.#held.count > 0) return this.#held.delay();
    const amount = isTooMany ? this.#count : `${this.#bytes} bytes of`;
    return new RaftError("busy", `${amount} proposals are pending`);
  }

  /** Hands over a waiting command, if it can. Returns false if there is no node to accept any. */
  #dispatch(proposal: Proposal): boolean {
    const refusal = this.#deps.refusal();
    if (refusal === undefined) return this.#handOver(proposal);
    this.#settle(proposal, refusal);
    return true;
  }

  /**
   * Hands over a waiting command as `#dispatch` does, when this replica is already known to accept
   * commands.
   */
  #handOver(proposal: Proposal): boolean {
    const isLeader = this.#deps.node.role === "leader";
    const refusal = isLeader || !proposal.remote ? this.#deps.check?.(proposal.command) : undefined;
    if (refusal === "wait") {
      this.#wait(proposal);
      return true;
    }
    if (refusal !== undefined) {
      this.#settle(proposal, refusal);
      return true;
    }
    if (isLeader) {
      if (!this.#deps.isBootstrapping()) return this.#propose(proposal);
      this.#wait(proposal);
      return false;
    }
    if (!proposal.remote) return this.#forward(proposal);
    const { leader, id } = this.#deps.node;
    this.#settle(proposal, new RaftError("not_leader", `node ${id} is not the leader`, { leader }));
    return true;
  }

  #propose(proposal: Proposal): boolean {
    const { node } = this.#deps;
    const refusal = this.#held.check(proposal, this.#bytes);
    if (refusal !== undefined) {
      if (refusal === "wait") this.#hold(proposal);
      else this.#settle(proposal, refusal);
      return true;
    }
    let index: LogIndex;
    try {
      index = node.propose(proposal.command);
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
      if (error.code === "transferring" && !proposal.remote) {
        // The next leader accepts it, or this node if there is no other.
        proposal.lastRefusal = error;
        this.#wait(proposal);
        return false;
      }
      this.#settle(proposal, error);
      return true;
    }
    this.#onAppended(proposal, index);
    return true;
  }

  #onAppended(proposal: Proposal, index: LogIndex): void {
    const { term } = this.#deps.node;
    // Before the first command of a term, the log may have lost some of earlier terms.
    const lost = this.#inLog.term === term ? undefined : this.#proposed.takeFrom(index);
    if (lost !== undefined) this.#inLog = { kind: "proposed", term };
    this.#writer.onAppended(proposal.command, term, index);
    this.#leave(proposal);
    proposal.place = this.#inLog;
    proposal.index = index;
    this.#proposed.push(proposal);
    this.#deps.monitor?.proposed(proposal, index);
    this.#deps.wake();
    if (lost === undefined) return;
    for (const replaced of lost) {
      // Its entry may survive in another log.
      const message = `index ${replaced.index} was overwritten`;
      this.#settle(replaced, new RaftError("leadership_lost", message));
    }
  }

  #forward(proposal: Proposal): boolean {
    this.startDeadline();
    const { leader } = this.#deps.node;
    const timeoutMs = Math.ceil(proposal.deadlineAt - this.#deps.clock.now());
    const requestId =
      leader === none || timeoutMs < 1
        ? none
        : this.#deps.forward(leader, proposal.command, timeoutMs);
    if (requestId === none) {
      this.#wait(proposal);
      return false;
    }
    this.#leave(proposal);
    proposal.place = { kind: "forwarded", leader, requestId };
    this.#forwarded.set(requestId, proposal);
    return true;
  }

  /** Makes a proposal wait: for a leader, in which case `retry` is called, or for a moment. */
  #wait(proposal: Proposal): void {
    this.startDeadline();
    proposal.place = waiting;
    this.#held.delete(proposal);
    this.#waiting.add(proposal);
    this.#retrySoon();
  }

  /** Makes a waiting proposal wait for memory, or for the state machine. */
  #hold(proposal: Proposal): void {
    this.startDeadline();
    this.#waiting.delete(proposal);
    this.#held.add(proposal, this.#deps.clock.now());
    this.#retrySoon();
  }

  #retrySoon(): void {
    this.#retry ??= this.#deps.clock.setTimer(this.#limits.retryMs, () => {
      this.#retry = undefined;
      this.#deps.resume(() => this.retry());
    });
    routinely(this.#retry, retrying);
  }

  #settle(proposal: Proposal, result: Applied | RaftError): void {
    if (proposal.place.kind === "settled") return;
    this.#leave(proposal);
    proposal.place = settled;
    this.#count--;
    this.#bytes -= proposal.bytes;
    proposal.deadline?.leave();
    this.#deps.monitor?.settled(proposal, !(result instanceof RaftError));
    proposal.unlisten?.();
    if (!proposal.remote) this.#tally(result);
    if (result instanceof RaftError) proposal.reject(result);
    else proposal.resolve(result);
  }

  #tally(result: Applied | RaftError): void {
    if (!(result instanceof RaftError)) this.outcomes.applied++;
    else if (result.outcome === "not-applied") this.outcomes.notApplied++;
    else this.outcomes.unknown++;
  }

  /** Removes a proposal from the table for its current state. */
  #leave(proposal: Proposal): void {
    switch (proposal.place.kind) {
      case "waiting":
        if (this.#waiting.size > 0) this.#waiting.delete(proposal);
        this.#held.delete(proposal);
        break;
      case "forwarded":
        this.#forwarded.delete(proposal.place.requestId);
        break;
      case "proposed":
      case "settled":
        break;
    }
  }
}

/**
 * `result`, for a caller who may change it. If it shares memory with the command, it is copied: otherwise the
 * caller would change the log, and other nodes could be sent something else than what was applied here.
 */
function apartFrom({ data }: Entry, result: Uint8Array): Uint8Array {
  // To ask a short array for its buffer is slow. The data of a record never begin with their buffer.
  const mayShare = result.length > 0 && (result.byteOffset > 0 || data.byteOffset === 0);
  return mayShare && result.buffer === data.buffer ? new Uint8Array(result) : result;
}
