// Forwarded commands take only their ids from the `RequestTable`. They are on the hot path, and the log can
// settle them as well as an answer.
import { assert, at, type Entry, type LogIndex, type NodeId, none, RaftError } from "@quorate/core";
import type { ForwardResult } from "@quorate/wire";
import type { ComponentsWith } from "../base/components.ts";
import { listen } from "../options/abort-signal.ts";
import { bytesOf } from "../options/bytes.ts";
import { checkTerm, onRepeat, type ProposalOptions } from "../options/call.ts";
import { AppendedProposals } from "./appended.ts";
import { apartFrom, CommandCopies } from "./copies.ts";
import type { RequestId } from "./request-table.ts";
import { Admission } from "../admission/admission.ts";
import type { Timer } from "../api/ports.ts";
import {
  abortOf,
  Command,
  expiryOf,
  type Place,
  Proposal,
  type SharedOptions,
  supersededBy,
  settled,
  sizeHint,
  waiting,
} from "./proposal.ts";
import { losses, type Outcomes, retryable, tally } from "./outcomes.ts";
import { noteOwnResults } from "./own-results.ts";
import { WaitingProposals } from "./waiting.ts";
import type { ProposalMonitor } from "./proposal-monitor.ts";
import type { Applied } from "../api/replica.ts";
import { SharedDeadline } from "../time/shared-deadline.ts";
import { retrying, routinely } from "../time/routine.ts";
import type { CoreOf } from "../api/core.ts";
import { errorOfPeer } from "../api/peer-texts.ts";

type UsedComponents = ComponentsWith<
  | "network"
  | "instrumentation"
  | "sessions"
  | "keys"
  | "state"
  | "peers"
  | "disk"
  | "calls"
  | "gate"
  | "members"
  | "witnesses"
  | "leadership"
  | "observer",
  CoreOf<"calls">
>;

/**
 * The commands that were accepted and have not settled.
 *
 * A command that a leader appends begins a *run*, which the next commands of the same loop iteration join. What
 * depends only on the state of the replica is decided once for the run. What depends on a command's content is
 * still checked for each. The first command that cannot simply be appended ends the run, and begins a proposal
 * of its own.
 */
export class Proposals {
  /** The outcomes of the commands of this replica's own users. A repeated one has one for each attempt. */
  readonly outcomes: Outcomes = { applied: 0, notApplied: 0, unknown: 0 };
  /** The length of all commands that this replica has appended. */
  appendedBytes = 0;
  readonly admission: Admission<Proposal>;
  readonly #components: UsedComponents;
  /** Follows commands through their stages, if anybody observes them. */
  monitor: ProposalMonitor<Proposal> | undefined;
  #count = 0;
  #bytes = 0;
  readonly #waiting: WaitingProposals;
  #sequence = 0;
  readonly #proposed = new AppendedProposals();
  /** The `place` of all commands that were appended in the latest term, which share this one object. */
  #inLog: Place & { readonly kind: "proposed" } = { kind: "proposed", term: none };
  readonly #forwarded = new Map<RequestId, Proposal>();
  readonly #copies: CommandCopies;
  /** The deadline of the latest command. */
  #deadline: SharedDeadline<Proposal> | undefined;
  /** The proposal that the next command may join. */
  #run: Proposal | undefined;
  #retry: Timer | undefined;
  readonly #onExpired = (proposal: Proposal): void => {
    if (proposal.place === settled) return;
    if (proposal.ownResult !== undefined) return this.settle(proposal, proposal.ownResult);
    const { node } = this.#components;
    const bytes = this.#components.observer.unacknowledgedBytes;
    if (proposal.place !== waiting) this.admission.onExpired(proposal);
    if (this.admission.delete(proposal)) this.admission.giveUp(proposal);
    else this.settle(proposal, expiryOf(proposal, node, this.admission.refusal(), bytes));
  };

  constructor(components: UsedComponents) {
    this.#components = components;
    this.monitor = components.instrumentation?.monitor;
    this.#copies = new CommandCopies(components);
    this.admission = new Admission<Proposal>(components, this);
    this.#waiting = new WaitingProposals(components, this.#proposed, this.#forwarded);
  }

  get count(): number {
    return this.#count;
  }

  /** The total length of pending commands. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Whether a forwarded command is pending. */
  get awaitsAnswer(): boolean {
    return this.#forwarded.size > 0;
  }

  /**
   * Accepts a command. That of a user of this replica waits for a leader. One that `origin` has forwarded is
   * refused unless this replica leads.
   */
  submit(
    given: Uint8Array | string,
    timeoutMs: number,
    options: ProposalOptions,
    resolve: Command["resolve"],
    reject: Command["reject"],
    origin: NodeId = none,
  ): void {
    const bytes = bytesOf("a command", given);
    const data = bytes instanceof RaftError ? bytes : this.#keep(bytes, options);
    if (data instanceof RaftError) {
      if (origin === none) tally(this.outcomes, data);
      return reject(data);
    }
    const command = new Command(data, resolve, reject, options[onRepeat]);
    this.#count++;
    this.#bytes += command.bytes;
    this.#sequence++;
    const run = this.#run;
    const isLike = run?.isLike(command, options, origin) === true;
    if (isLike && run.deadline?.covers(timeoutMs) === true && this.#join(run, command)) return;
    const proposal = this.#begin(command, timeoutMs, options, origin);
    if (this.#listen(proposal)) this.#handOver(proposal);
    if (proposal.place === this.#inLog) this.#run = proposal;
  }

  /**
   * Ends the run, and starts the timeout that the latest commands share. Call this at the end of a loop iteration that woke the
   * core.
   */
  startDeadline(): void {
    assert(this.#forwarded.size <= this.#count, "a forwarded command is pending");
    assert(this.#count > 0 || this.#bytes === 0, "only pending commands count as bytes");
    this.#deadline?.start(this.#components.clock);
    this.#deadline = this.#run = undefined;
    this.admission.endBatch();
  }

  /** Retries commands that are held, or wait for a leader: one may now be known. */
  retry(): void {
    this.#waiting.retry();
    this.admission.refuseLate();
    this.admission.release();
    if (this.#waiting.awaitsReturns || this.admission.heldCount > 0) this.#retrySoon();
  }

  /** The leader or the term has changed, so no command with `ifTerm` has a reason to go on waiting. */
  onLeaderChanged(): void {
    for (const proposal of [...this.#waiting.all(), ...this.admission.held()]) {
      if (proposal.place === waiting) this.#refuseIfOutlived(proposal);
    }
    this.retry();
  }

  /** Successive `entries` were applied: settles the commands that were proposed at their indexes. */
  onEntriesApplied(entries: readonly Entry[], results: readonly (Uint8Array | undefined)[]): void {
    const firstIndex = at(entries, 0).index;
    const lastIndex = firstIndex + entries.length - 1;
    this.#waiting.followTerm();
    for (const proposal of this.#proposed.takeUpTo(lastIndex)) {
      if (proposal.place.kind !== "proposed") continue;
      const start = proposal.index - firstIndex;
      const count = Math.min(proposal.commands.length, entries.length - start);
      const entry = at(entries, start + count - 1);
      // The index alone proves nothing: another leader may have put its own entry there (§5.3). If the last
      // entry is of the proposal's term, so are those before it.
      if (proposal.place.term === entry.term && results[start] !== undefined) {
        let offset = start;
        for (const { resolve } of this.#take(proposal, count, undefined)) {
          const own = at(entries, offset);
          const result = results[offset++];
          assert(result !== undefined, "the entries of a run are commands");
          resolve({ index: own.index, result: apartFrom(own, result) });
        }
      } else {
        assert(proposal.commands.length === 1, "I12: a run is split before any of it is replaced");
        this.lose(proposal, supersededBy(entry, proposal.place.term));
      }
    }
    if (!this.awaitsAnswer) return;
    noteOwnResults(
      this.#forwarded.values(),
      entries,
      results,
      this.#components.sessions.isSameAttempt,
    );
  }

  /**
   * A snapshot replaced the log up to `index`: the outcomes of this replica's commands in that part stay
   * unknown.
   */
  onRestored(index: LogIndex): void {
    this.#waiting.followTerm();
    for (const proposal of this.#proposed.takeUpTo(index)) {
      const message = `a snapshot replaced index ${proposal.index}, so what was there is not known`;
      this.lose(proposal, new RaftError("leadership_lost", message));
    }
  }

  /** `peer` reports the outcome of a command that was forwarded to it. */
  onResult(peer: NodeId, result: ForwardResult): void {
    const place = this.#forwarded.get(result.requestId)?.place;
    this.admission.onAnswered(peer, result, place?.kind === "forwarded" ? place.flight : undefined);
    this.#takeResult(peer, result);
    this.admission.release();
  }

  #takeResult(peer: NodeId, result: ForwardResult): void {
    const proposal = this.#forwarded.get(result.requestId);
    if (proposal === undefined || proposal.place.kind !== "forwarded") return;
    if (proposal.place.leader !== peer) return;
    if (proposal.hasPlace) this.#waiting.restartSilence();
    if (result.ok) {
      this.settle(proposal, { index: result.index, result: result.result });
      return;
    }
    const error = errorOfPeer(result.code, result.message, { leader: result.leader });
    if (retryable.has(result.code)) {
      proposal.lastRefusal = error;
      this.#takeBack(proposal);
    } else if (losses.has(result.code)) this.lose(proposal, error);
    else this.settle(proposal, error);
  }

  /** The connection to `peer` was lost, and possibly the commands forwarded to it, or its answers. */
  onDisconnected(peer: NodeId): void {
    this.admission.onDisconnected(peer);
    for (const proposal of this.#forwarded.values()) {
      if (proposal.place.kind !== "forwarded" || proposal.place.leader !== peer) continue;
      const lost = `the connection to leader ${peer} was lost${sizeHint(proposal.bytes)}`;
      this.lose(proposal, new RaftError("leadership_lost", lost));
    }
  }

  /**
   * Settles everything: with `untouched` for commands that were never handed over, and `pending` for the
   * rest.
   */
  stop(untouched: RaftError, pending: RaftError): void {
    this.#retry?.cancel();
    this.admission.stop(untouched);
    for (const proposal of this.#waiting.all()) this.settle(proposal, untouched);
    for (const proposal of this.#proposed.takeFrom(none)) this.settle(proposal, pending);
    for (const one of [...this.#forwarded.values()]) this.settle(one, one.ownResult ?? pending);
  }

  /** Gives each command in the log a proposal of its own, since a new term may keep some and lose others. */
  splitRuns(): void {
    this.#run = undefined;
    this.#proposed.splitRuns((run) => run.split().filter((single) => this.#listen(single)));
  }

  /** Returns a new proposal for `command`. */
  #begin(command: Command, timeoutMs: number, options: SharedOptions, origin: NodeId): Proposal {
    const proposal = new Proposal(command, options, origin, this.#sequence);
    this.#run = undefined;
    if (this.#deadline?.covers(timeoutMs) === true) this.#deadline.add(proposal);
    else {
      this.startDeadline();
      const { deadlines } = this.#components.peers;
      this.#deadline = new SharedDeadline(deadlines, timeoutMs, this.#onExpired, proposal);
    }
    proposal.deadline = this.#deadline;
    this.monitor?.accepted(proposal);
    return proposal;
  }

  /** Appends `command` as the next one of `run`. Returns false, and appends nothing, if anything objects. */
  #join(run: Proposal, command: Command): boolean {
    const { node, gate, keys } = this.#components;
    const { data } = command;
    // Other events may have come since the run began. Without a new term or entry, its decisions still hold.
    if (run.place !== this.#inLog || node.term !== this.#inLog.term) return false;
    if (run.endIndex !== node.lastIndex + 1) return false;
    if (gate?.check(data) !== undefined || keys.check(data) !== undefined) return false;
    if (!this.admission.admitsNext(data, run.timeoutMs, this.#bytes)) return false;
    if (this.#append(data) instanceof RaftError) return false;
    run.add(command);
    return true;
  }

  /** Lets the signal of `proposal`, if any, abort it. If that is not possible, settles it and returns false. */
  #listen(proposal: Proposal): boolean {
    const { signal } = proposal;
    if (signal === undefined) return true;
    const unlisten = listen(signal, () =>
      this.#components.loop.resume(() => this.settle(proposal, abortOf(proposal, signal.reason))),
    );
    if (unlisten instanceof RaftError) {
      this.settle(proposal, unlisten);
      return false;
    }
    proposal.unlisten = unlisten;
    return true;
  }

  /** Returns the bytes to keep for `command`, or the reason why it is not accepted. */
  #keep(command: Uint8Array, options: ProposalOptions): Uint8Array | RaftError {
    const { loop, sessions, gate } = this.#components;
    // Every new command needs ticks even if it is refused.
    if (this.#run === undefined) loop.resumeTicks();
    const refusal = sessions.refusalOf(command);
    if (refusal !== undefined) return gate?.ownRefusalOf(command) ?? refusal;
    return (
      this.admission.refusalOfNew(command.length, options.overtakes === true, this) ??
      this.#copies.keep(command, options.isInternal === true, this.admission.heldCount > 0)
    );
  }

  /** The attempt at `proposal` has ended with `loss`. The command is repeated if it may be. */
  lose(proposal: Proposal, loss: RaftError): void {
    if (proposal.place === settled) return;
    if (proposal.ownResult !== undefined) return this.settle(proposal, proposal.ownResult);
    if (!proposal.isRepeatable) return this.settle(proposal, loss);
    proposal.mayHaveApplied ||= loss.outcome === "unknown";
    tally(this.outcomes, loss);
    proposal.only.onRepeat?.(loss);
    this.#takeBack(proposal);
  }

  /** Puts a command that was handed over back into its place. */
  #takeBack(proposal: Proposal): void {
    this.#waiting.onReturned(proposal);
    this.#leave(proposal);
    this.#wait(proposal);
    this.#refuseIfOutlived(proposal);
  }

  /** Refuses a waiting command whose `ifTerm` does not hold, and returns whether it has. */
  #refuseIfOutlived(proposal: Proposal): boolean {
    const { ifTerm } = proposal;
    const refusal = ifTerm === undefined ? undefined : checkTerm(this.#components.node, ifTerm);
    if (refusal !== undefined) this.settle(proposal, refusal);
    return refusal !== undefined;
  }

  /** Hands over a waiting command, if it can. */
  dispatch(proposal: Proposal): void {
    assert(proposal.place === waiting, "I12: only a command that waits is handed over");
    // The timer for deadlines may fire late, and a command that has expired must not hold up others.
    if (proposal.leftMs(this.#components.clock) <= 0) return this.#onExpired(proposal);
    const refusal = this.admission.refusalOfWaiting(proposal);
    if (refusal === undefined) this.#handOver(proposal);
    else this.settle(proposal, refusal);
  }

  /**
   * Hands over a waiting command as `dispatch` does, when this replica is already known to accept
   * commands.
   */
  #handOver(proposal: Proposal): void {
    if (proposal.ifTerm !== undefined && this.#refuseIfOutlived(proposal)) return;
    const isLeader = this.#components.node.role === "leader";
    if (proposal.remote && !isLeader) {
      const { leader, id } = this.#components.node;
      const refusal = new RaftError("not_leader", `node ${id} is not the leader`, { leader });
      return this.settle(proposal, refusal);
    }
    if (this.#waiting.isBehind(proposal)) return this.#wait(proposal);
    const refusal = this.#components.gate?.check(proposal.command);
    // A command that some member's version may not know waits outside the order, and holds up no other.
    if (refusal === "wait") this.#wait(proposal, false);
    else if (refusal !== undefined) this.settle(proposal, refusal);
    else if (!isLeader) this.#forward(proposal);
    else if (this.#components.members.isBootstrapping) this.#wait(proposal);
    else this.#propose(proposal);
  }

  #propose(proposal: Proposal): void {
    const { keys } = this.#components;
    if (!this.#components.leadership.own.isTransferring) {
      // This comes before admission, so that a refused key does not count as load.
      const objection = keys.check(proposal.command);
      if (objection instanceof RaftError) return this.settle(proposal, objection);
      if (!this.#mayPass(proposal, objection === "wait")) return;
      if (this.admission.heldCount > 0) {
        proposal.only.data = this.#copies.forNextEntry(proposal.command);
      }
    }
    const index = this.#append(proposal.command);
    if (!(index instanceof RaftError)) return this.#onAppended(proposal, index);
    if (index.code !== "transferring" || proposal.remote) return this.settle(proposal, index);
    // The command waits for the next leader, which is this node again if the transfer fails.
    proposal.lastRefusal = index;
    this.#wait(proposal);
  }

  /** Appends a command that was admitted. Returns its index, or the core's refusal. */
  #append(data: Uint8Array): LogIndex | RaftError {
    const { node, keys } = this.#components;
    let index: LogIndex;
    try {
      index = node.propose(data);
    } catch (error) {
      if (error instanceof RaftError) return error;
      throw error;
    }
    keys.onAppended(data, index);
    this.#copies.onAppended(data, index);
    this.appendedBytes += data.length;
    this.admission.onAppended(data.length, index);
    return index;
  }

  #onAppended(proposal: Proposal, index: LogIndex): void {
    assert(proposal.place === waiting, "I12: an attempt is appended once");
    const { term } = this.#components.node;
    // Another leader may have cut this node's earlier commands from the log. A term's first append checks
    // that.
    const lost = this.#inLog.term === term ? undefined : this.#proposed.takeFrom(index);
    if (lost !== undefined) this.#inLog = { kind: "proposed", term };
    this.#leave(proposal);
    proposal.place = this.#inLog;
    proposal.index = index;
    this.#proposed.push(proposal);
    this.monitor?.proposed(proposal, index);
    this.#components.loop.wake();
    if (lost === undefined) return;
    for (const replaced of lost) {
      // The entry may survive in another node's log and still be committed, so its outcome is unknown.
      const message = `index ${replaced.index} was overwritten`;
      this.lose(replaced, new RaftError("leadership_lost", message));
    }
  }

  #forward(proposal: Proposal): void {
    const { leader, term } = this.#components.node;
    if (leader !== none && !this.#mayPass(proposal)) return;
    this.startDeadline();
    const timeoutMs = Math.ceil(proposal.deadlineAt - this.#components.clock.now());
    const requestId =
      leader === none || timeoutMs < 1
        ? none
        : this.#components.peers.requests.forward(leader, proposal.command, timeoutMs, term);
    if (requestId === none) return this.#wait(proposal);
    if (!this.awaitsAnswer) this.#waiting.restartSilence();
    this.#leave(proposal);
    const flight = this.admission.onForwarded(proposal, requestId);
    proposal.place = { kind: "forwarded", term, leader, requestId, flight };
    this.#forwarded.set(requestId, proposal);
  }

  /** Makes a proposal wait: for a leader, in which case `retry` is called, or for a moment. */
  #wait(proposal: Proposal, blocks: boolean = proposal.hasPlace): void {
    this.startDeadline();
    proposal.place = waiting;
    this.admission.delete(proposal);
    this.#waiting.add(proposal, blocks);
    this.#retrySoon();
  }

  /** Whether `proposal` may be appended or forwarded now. If not, it is held or settled. */
  #mayPass(proposal: Proposal, awaitsKeys = false): boolean {
    const verdict = this.admission.check(proposal, this.#bytes, awaitsKeys);
    if (verdict === "wait") {
      this.#waiting.delete(proposal);
      this.admission.hold(proposal);
      // The command's timeout starts at the end of an iteration of the loop, so the loop must run.
      if (proposal.deadlineAt === Infinity) this.#components.loop.wake();
      this.#retrySoon();
    } else if (verdict !== undefined) this.settle(proposal, verdict);
    return verdict === undefined;
  }

  #retrySoon(): void {
    this.#retry ??= this.#components.loop.after(this.#components.options.retryMs, () => {
      this.#retry = undefined;
      if (this.#components.clock.isForTests === true) this.#checkCounts();
      this.retry();
    });
    routinely(this.#retry, retrying);
  }

  /** Compares the counters with the tables. They agree only between events. */
  #checkCounts(): void {
    const queued = [...this.#waiting.all(), ...this.admission.held()];
    const all = [...queued, ...this.#proposed.pending(), ...this.#forwarded.values()];
    const count = all.reduce((sum, { commands }) => sum + commands.length, 0);
    const bytes = all.reduce((sum, proposal) => sum + proposal.bytes, 0);
    assert(
      queued.every(({ place }) => place === waiting),
      "a queue holds only commands that wait",
    );
    assert(new Set(all).size === all.length, "a command is in one place");
    assert(count === this.#count && bytes === this.#bytes, "each pending command is in a table");
  }

  /** Ends `proposal`, unless it has ended: all its commands with an error, or its only one with a result. */
  settle(proposal: Proposal, result: Applied | RaftError): void {
    if (proposal.place === settled) return;
    if (result instanceof RaftError) {
      const failed = this.#take(proposal, proposal.commands.length, result);
      for (const { reject } of failed) reject(result);
    } else {
      const { resolve } = proposal.only;
      this.#take(proposal, 1, undefined);
      resolve(result);
    }
  }

  /** Removes the first `count` commands of `proposal`, which have failed with `error`, or else were applied. */
  #take(proposal: Proposal, count: number, error: RaftError | undefined): readonly Command[] {
    const { bytes } = proposal;
    if (error === undefined) this.#waiting.onApplied(proposal);
    if (count === proposal.commands.length) {
      this.#leave(proposal);
      proposal.place = settled;
      proposal.deadline?.leave();
      proposal.unlisten?.();
    }
    const taken = proposal.takeFirst(count);
    this.#count -= count;
    this.#bytes -= bytes - proposal.bytes;
    this.monitor?.settled(proposal, error === undefined);
    if (!proposal.remote) tally(this.outcomes, error, count);
    return taken;
  }

  /** Removes a proposal from the table for its current state. */
  #leave(proposal: Proposal): void {
    switch (proposal.place.kind) {
      case "waiting":
        this.#waiting.delete(proposal);
        this.admission.delete(proposal);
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
