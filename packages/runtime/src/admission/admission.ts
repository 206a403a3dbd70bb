import {
  type LogIndex,
  type NodeId,
  none,
  RaftError,
  type RaftNode,
  type Term,
  type Ticks,
} from "@quorate/core";
import type { ForwardResult } from "@quorate/wire";
import type { Clock } from "../api/ports.ts";
import type { BatchSize } from "../state/batch-size.ts";
import type { ApplyCalls } from "../state/pace.ts";
import { subcodeOfPeer } from "../api/peer-texts.ts";
import { HeldCommands, type Hold, type Queued } from "./held.ts";
import type { MemoryGuard } from "./memory-guard.ts";
import { Window, type WindowTimes } from "./window.ts";

/** The time from the append to the apply. */
export const leaderTimes: WindowTimes = { patienceMs: 1000, queueMs: 400 };
/** The time from forwarding to the answer, which includes the leader's. */
const followerTimes: WindowTimes = { patienceMs: 1500, queueMs: 800 };

/** Commands that have had to wait for this long are an overload, and not a burst. */
const burstMsMax = 1500;
/** An overload is not over until no command has had to wait for this long. */
const calmMsMin = 500;
/** After this long, an overload also lasts while the group works off the commands that it has let in. */
const lastingMsMin = 3000;

/** How much a follower lets wait for a slow link to its leader. */
const linkBytesMax = 64 * 1024;

/** A held command keeps a quarter of its time, but at most this much, in case it takes longer than others. */
const marginMsMax = 1000;

/** What the rule needs to know of a command. */
export interface Candidate extends Queued {
  readonly command: Uint8Array;
  /** Whether the command passes those that wait, and the limits on time. */
  readonly overtakes: boolean;
  /** How long its caller still waits, in milliseconds. */
  leftMs(clock: Pick<Clock, "now">): number;
}

/** The options of a replica that set its pace, and bound its memory. */
export interface AdmissionOptions {
  readonly clock: Clock;
  readonly tickMs: number;
  readonly electionTimeoutTicks: Ticks;
  readonly commandBytesMax: number;
  readonly proposalCountMax: number;
  readonly proposalBytesMax: number;
  readonly unpersistedBytesMax: number;
  readonly unappliedBytesMax: number;
}

/** What the rule measures, and where commands go. */
export interface AdmissionDeps<Command> {
  readonly node: Pick<
    RaftNode,
    "id" | "term" | "leader" | "lastIndex" | "commitIndex" | "appliedIndex"
  >;
  readonly memory: Pick<MemoryGuard, "check" | "frees" | "delay">;
  readonly diskQueue: { readonly unpersistedBytes: number };
  readonly applyBacklog: { readonly bytes: number };
  readonly batchSize: Pick<BatchSize, "areCommandsFree" | "countMax">;
  readonly takeApplyCalls: () => ApplyCalls;
  isDiskFull(): boolean;
  /** See `Network.queuedBytes`. */
  queuedBytes(peer: NodeId): number;
  /** Names what the commands in flight wait for, and says what helps. */
  cause(): string;
  /** Tries again to hand a held command over. It is deleted here unless it has to go on waiting. */
  dispatch(command: Command): void;
  /** Ends a held command, which is then deleted here. */
  refuse(command: Command, error: RaftError): void;
}

/**
 * Decides whether a command goes on now, waits, or is refused: into the log at a leader, and to the leader at
 * a follower. `docs/internals/overload.md` explains the rule.
 *
 * A command that times out after that step has an unknown outcome, and still takes the group's time. So only
 * as many take the step as are done soon, according to the `Window`. The others are held here, and are
 * refused as not applied when they no longer have the time.
 */
export class Admission<Command extends Candidate> {
  readonly #options: AdmissionOptions;
  readonly #deps: AdmissionDeps<Command>;
  readonly #held = new HeldCommands<Command>();
  /** The window of the latest leadership under which this replica had a command. */
  #latest: { readonly leader: NodeId; readonly term: Term; readonly window: Window } | undefined;
  /** What the first of the held commands lacks. */
  #lack: "time" | "memory" = "time";
  /** The held command that is being dispatched. */
  #first: Command | undefined;
  /** Whether the oldest entry was overdue at the last tick, or after the last apply. */
  #isOverdue = false;
  #waitingMs = 0;
  #calmMs = Infinity;
  /** The time since a command was last refused as `busy`, here or by the leader. */
  #unrefusedMs = Infinity;
  /** Whether commands have been held without a break since the last tick. */
  #isHeldSinceTick = false;
  /** When the held commands were last looked at, and when the process last came back from a pause. */
  #lookedAt = 0;
  #resumedAt = -Infinity;
  /** Refusals share an error until the next tick, since making one costs more than a small command. */
  #busy: RaftError | undefined;

  constructor(options: AdmissionOptions, deps: AdmissionDeps<Command>) {
    this.#options = options;
    this.#deps = deps;
  }

  /** How many commands are held. */
  get heldCount(): number {
    return this.#held.count;
  }

  /** For how long commands have been waiting for the group to get through earlier ones. */
  get waitingMs(): number {
    return this.#waitingMs;
  }

  /** The commands in flight under the present leader, if there have been any. */
  get window(): Window | undefined {
    const latest = this.#latest;
    if (latest === undefined) return undefined;
    const { leader, term } = this.#deps.node;
    return latest.leader === leader && latest.term === term ? latest.window : undefined;
  }

  /** Whether a command that has had no answer for long is more likely in a queue than lost. */
  get isCongested(): boolean {
    if (this.#waitingMs > 0 || this.#unrefusedMs < calmMsMin) return true;
    const { window } = this;
    if (window === undefined || window.oldestMs <= leaderTimes.patienceMs) return false;
    return this.#leads() || window.isMoving;
  }

  /** Why this replica passes on no command now, and no change of members. */
  refusal(): RaftError | undefined {
    if (this.#deps.isDiskFull()) {
      return new RaftError("disk_full", "the disk is full; free some space on it");
    }
    const backlog = this.#fullBacklog();
    return backlog === undefined ? undefined : new RaftError("busy", backlog);
  }

  /** Like `refusal`, for a command that has waited. One that is held waits on while a backlog is full. */
  refusalOfWaiting(candidate: Command): RaftError | undefined {
    return this.#held.has(candidate) && !this.#deps.isDiskFull() ? undefined : this.refusal();
  }

  /** Why a new command of `length` bytes may not even wait beside the `pending` ones. */
  refusalOfNew(
    length: number,
    overtakes: boolean,
    pending: { readonly count: number; readonly bytes: number },
  ): RaftError | undefined {
    const { commandBytesMax } = this.#options;
    if (length > commandBytesMax) {
      return new RaftError(
        "too_large",
        `a command must have at most ${commandBytesMax} bytes: got ${length}`,
      );
    }
    const count = pending.count - (overtakes ? this.#held.count : 0);
    const bytes = pending.bytes - (overtakes ? this.#held.bytes : 0);
    const isTooMany = count >= this.#options.proposalCountMax;
    const isTooMuch = count > 0 && bytes + length > this.#options.proposalBytesMax;
    if (!isTooMany && !isTooMuch) return this.refusal();
    if (this.#held.count > 0) return this.delay();
    const amount = isTooMany ? count : `${bytes} bytes of`;
    return new RaftError("busy", `${amount} proposals are pending`);
  }

  /**
   * Why `candidate` is refused, or that it must be held; undefined if it may go on now. A leader must be
   * known. `pendingBytes` is the length of all pending commands.
   */
  check(candidate: Command, pendingBytes: number): RaftError | "wait" | undefined {
    const isFirst = candidate === this.#first;
    const leads = this.#leads();
    if (!candidate.overtakes) {
      if (this.#held.count > 0 && !isFirst) return "wait";
      if (!this.#hasTimeFor(candidate, leads)) return this.#waitFor("time");
    }
    if (!leads) return undefined;
    const heldBytes = this.#held.bytes - (isFirst ? candidate.bytes : 0);
    const verdict = this.#deps.memory.check(candidate.command, pendingBytes, heldBytes);
    return verdict === "wait" ? this.#waitFor("memory") : verdict;
  }

  /** `candidate` was appended at the index `position`, or forwarded in the request with that id. */
  onPassed(candidate: Command, position: number): void {
    (this.window ?? this.#openWindow()).add(position, candidate.bytes);
  }

  /** Holds `candidate`. If it is already held, it keeps its place. */
  hold(candidate: Command): void {
    if (this.#held.has(candidate)) return;
    if (this.#held.count === 0) {
      this.#isHeldSinceTick = false;
      this.#lookedAt = this.#options.clock.now();
    }
    const leftMs = candidate.leftMs(this.#options.clock);
    const frees = this.#lack === "memory" && this.#deps.memory.frees(candidate.command);
    const marginMs = frees ? leftMs / 2 : Math.min(leftMs / 4, marginMsMax);
    this.#held.add({ command: candidate, marginMs, frees, hasLeft: false });
  }

  /** Returns whether `candidate` was held. */
  delete(candidate: Command): boolean {
    return this.#held.delete(candidate);
  }

  /** The error for a command that cannot be held any longer. */
  delay(): RaftError {
    if (this.#lack === "memory") return (this.#busy ??= this.#deps.memory.delay());
    this.onWaiting();
    this.#unrefusedMs = 0;
    if (this.#busy !== undefined) return this.#busy;
    const earlier = `${this.window?.count ?? 0} earlier commands of node ${this.#deps.node.id}`;
    return (this.#busy = new RaftError("busy", `${earlier} are waiting for ${this.#deps.cause()}`));
  }

  /** Commands wait, here or in a queue in front of the replica. */
  onWaiting(): void {
    this.#calmMs = 0;
  }

  /** Time may pass before the next command. */
  endBatch(): void {
    this.#latest?.window.endBatch();
  }

  /** The state machine may have applied entries, which makes room at a leader. */
  onApplied(): void {
    const { window } = this;
    if (window === undefined || !this.#leads()) return;
    window.onCommitted(this.#deps.node.commitIndex);
    window.onDone(this.#deps.node.appliedIndex, this.#isOverloaded());
    const { areCommandsFree, countMax } = this.#deps.batchSize;
    if (areCommandsFree) window.allowCount(countMax);
    this.#isOverdue &&= window.isOverdue;
    if (this.#lack === "time") this.release();
  }

  /** `peer` has answered a request. So the earlier ones have arrived too, or never will. */
  onAnswered(peer: NodeId, result: ForwardResult): void {
    if (peer !== this.#deps.node.leader) return;
    if (!result.ok && result.code === "busy") {
      this.#unrefusedMs = 0;
      // Sending less does not cure a lack of memory.
      if (subcodeOfPeer(result.code, result.message) !== "no_memory") this.window?.onRefused();
    }
    this.window?.onDone(result.requestId, this.#isOverloaded());
  }

  /** What was forwarded to `peer` will not be answered. */
  onDisconnected(peer: NodeId): void {
    if (peer === this.#latest?.leader) this.#latest = undefined;
  }

  /** `count` ticks have passed. `awaitsAnswer` says whether any forwarded command is still pending. */
  onTicks(count: Ticks, awaitsAnswer: boolean): void {
    const { tickMs, electionTimeoutTicks } = this.#options;
    const ms = count * tickMs;
    // A burst that is gone within a tick is no overload, however often it comes.
    const isHeld = this.#held.count > 0 && this.#lack === "time";
    if (isHeld && this.#isHeldSinceTick) this.onWaiting();
    this.#isHeldSinceTick = isHeld;
    // An overload does not become a lasting one in the calm that may be its end.
    const msMax = this.#calmMs > 0 && this.#waitingMs <= lastingMsMin ? lastingMsMin : Infinity;
    this.#waitingMs = this.#isCalm() ? 0 : Math.min(this.#waitingMs + ms, msMax);
    this.#calmMs += ms;
    this.#unrefusedMs += ms;
    this.#busy = undefined;
    const { window } = this;
    const isOverdue = window?.isOverdue === true && window.oldestMs > tickMs * electionTimeoutTicks;
    this.#isOverdue = this.#leads() && isOverdue;
    // Frames may have been lost, and must not fill the window for good.
    if (!this.#leads() && !awaitsAnswer && isOverdue) window.onDone(Infinity, false);
  }

  /** Hands over as many held commands as there is room for. */
  release(): void {
    if (this.#held.count === 0 || this.#first !== undefined) return;
    const isLate = this.#lateness();
    const { lastIndex } = this.#deps.node;
    for (let hold = this.#held.next(); hold !== undefined; hold = this.#held.next()) {
      if (isLate(hold) && !hold.frees) this.#deps.refuse(hold.command, this.delay());
      else if (!this.#dispatch(hold) || this.#hasFilledBatch(lastIndex)) return;
    }
  }

  /** Refuses the held commands that no longer have the time. */
  refuseLate(): void {
    if (this.#held.count === 0) return;
    const isLate = this.#lateness();
    for (const holds of this.#held.byOrigin()) {
      // A command that frees memory is not refused: those that keep it waiting are.
      const urgentCount = 1 + holds.findLastIndex((hold) => hold.frees && isLate(hold));
      for (const hold of holds.slice(0, urgentCount)) {
        if (!this.#dispatch(hold)) this.#deps.refuse(hold.command, this.delay());
      }
      for (const hold of holds) {
        if (!hold.hasLeft && isLate(hold)) this.#deps.refuse(hold.command, this.delay());
      }
    }
  }

  /** Refuses all held commands with `error`. */
  stop(error: RaftError): void {
    for (const { command } of this.#held.byOrigin().flat()) this.#deps.refuse(command, error);
  }

  /**
   * Whether the waiting has ended. Where commands are done or refused in large batches, none may be held
   * between two batches, although those from the time of the last wait are still in flight.
   */
  #isCalm(): boolean {
    if (this.#calmMs < calmMsMin) return false;
    if (this.#waitingMs <= lastingMsMin) return true;
    const { window } = this;
    return window?.isMoving !== true || window.oldestMs < this.#calmMs;
  }

  #isOverloaded(): boolean {
    // Where each call of `apply` is slow, a burst needs longer to open the window.
    return this.#waitingMs >= (this.#deps.batchSize.areCommandsFree ? 2 : 1) * burstMsMax;
  }

  #leads(): boolean {
    return this.#deps.node.leader === this.#deps.node.id;
  }

  /**
   * Whether an overloaded leader has appended enough after `index` for one pump. A whole window in a single
   * append would be acknowledged at once, and the link would then be idle for a round trip.
   */
  #hasFilledBatch(index: LogIndex): boolean {
    return (
      this.#isOverloaded() &&
      this.#deps.node.lastIndex > index &&
      this.window?.hasOpenBatch === false
    );
  }

  /** Describes the backlog that is beyond its limit in bytes, if one is. */
  #fullBacklog(): string | undefined {
    const { unpersistedBytes } = this.#deps.diskQueue;
    if (unpersistedBytes > this.#options.unpersistedBytesMax) {
      return `${unpersistedBytes} bytes of entries are waiting for the disk`;
    }
    // A follower only forwards commands, so the backlog of its own state machine does not matter.
    const unappliedBytes = this.#deps.applyBacklog.bytes;
    if (unappliedBytes <= this.#options.unappliedBytesMax || !this.#leads()) return undefined;
    return `${unappliedBytes} bytes of entries are waiting for the state machine`;
  }

  #hasTimeFor(candidate: Command, leads: boolean): boolean {
    if (candidate === this.#first && this.#fullBacklog() !== undefined) return false;
    const window = this.window ?? this.#openWindow();
    if (this.#isOverdue) return false;
    if (!leads && this.#isLinkFull(window)) return false;
    const leftMs = candidate.leftMs(this.#options.clock);
    // A forwarded command and its answer spend about a round trip on their way.
    const travelMs = candidate.origin === none ? 0 : Math.min(window.fixedMs, leftMs / 4);
    if (window.hasRoom(candidate.bytes, leftMs - travelMs)) return true;
    return !leads && window.mayProbe(candidate.bytes);
  }

  /** Whether a command would wait for the link to the leader, where it can no longer be refused. */
  #isLinkFull(window: Window): boolean {
    if (this.#deps.queuedBytes(this.#deps.node.leader) < linkBytesMax) return false;
    return window.oldestMs > window.fixedMs + leaderTimes.queueMs;
  }

  #waitFor(lack: "time" | "memory"): "wait" {
    if (lack !== this.#lack) this.#busy = undefined;
    this.#lack = lack;
    return "wait";
  }

  /** Returns a test of whether a command has less time left than it would need. */
  #lateness(): (hold: Hold<Command>) => boolean {
    // Without a leader, the commands go on to wait for one, with all the time that they have.
    if (this.#deps.node.leader === none) return () => false;
    const now = this.#options.clock.now();
    const clock = { now: () => now };
    if (now - this.#lookedAt > marginMsMax && !this.#isOverloaded()) this.#resumedAt = now;
    this.#lookedAt = now;
    // The commands have waited for their own process, and the group may have nothing to do.
    if (now - this.#resumedAt < calmMsMin) return ({ command }) => command.leftMs(clock) <= 0;
    const { delayMs: usualMs = 0, longestDelayMs = 0 } = this.window ?? {};
    // If some commands must be refused anyway, it costs nothing to let in only those with more time.
    const isRefusing = this.#unrefusedMs < calmMsMin;
    const delayMs = isRefusing ? Math.min(longestDelayMs, usualMs + marginMsMax) : usualMs;
    const factor = isRefusing ? 1.5 : 1;
    return ({ command, marginMs }) => command.leftMs(clock) <= delayMs + factor * marginMs;
  }

  /** Returns whether the command has left. */
  #dispatch(hold: Hold<Command>): boolean {
    if (hold.hasLeft) return true;
    this.#first = hold.command;
    this.#deps.dispatch(hold.command);
    this.#first = undefined;
    if (this.#held.has(hold.command)) return false;
    this.#held.onServed(hold.command);
    return true;
  }

  #openWindow(): Window {
    const { clock } = this.#options;
    const { leader, term } = this.#deps.node;
    const window = this.#leads()
      ? new Window(clock, leaderTimes, this.#deps.takeApplyCalls)
      : new Window(clock, followerTimes);
    this.#latest = { leader, term, window };
    this.#isOverdue = false;
    return window;
  }
}
