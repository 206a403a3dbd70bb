import { assert, type NodeId, none, RaftError, type Term } from "@quorate/core";
import type { ForwardResult } from "@quorate/wire";
import { causeOfWaiting } from "./bottleneck-words.ts";
import { BandwidthTest } from "./bandwidth-test.ts";
import type { ComponentsWith } from "../base/components.ts";
import type { Clock } from "../api/ports.ts";
import { CommandQueue, marginMsOf, type Queued, type QueueOwner } from "../queues/command-queue.ts";
import type { Load } from "../queues/load.ts";
import {
  callerQueueMs,
  CommandWindow,
  type CommandWindowOptions,
  leaderQueueMs,
  type WindowLimits,
} from "../queues/command-window.ts";
import type { Flight } from "../queues/in-flight.ts";
import { queuedMsMin } from "../queues/latency-estimator.ts";
import { RefusalMeter } from "../queues/refusal-meter.ts";
import { LazyMap } from "../time/lazy-collections.ts";

/** What a command takes on links and disks besides its own bytes: about the header of its record. */
export const overheadBytes = 32;

/**
 * A leader fills its window in this many batches, so that a long link stays busy while one is acknowledged. The
 * value is empirical.
 */
const batchCount = 8;

/** Less than this fits into the first packets of a connection, and so fills no link. */
const smallBytesMax = 32 * 1024;

const followerWindow: CommandWindowOptions = { queueMs: callerQueueMs };

/** What admission needs to know of a command. */
export interface Candidate extends Queued {
  readonly command: Uint8Array;
  readonly bytes: number;
  /**
   * Whether the command goes ahead of those that wait, even if the window is full, as a store's entries for
   * leases do.
   */
  readonly overtakes: boolean;
  /** How long its caller still waits, in milliseconds. */
  leftMs(clock: Pick<Clock, "now">): number;
}

/**
 * What a held command waits for.
 *
 * - `time`: the congestion window, which does not expect the command to finish in time yet.
 * - `memory`: free memory, as `MemoryGuard` decides.
 * - `keys`: the leader must apply earlier entries before it knows whether a new idempotency key fits.
 * - `witness`: the rules for a witness, which is a voter that keeps the log but has no state machine.
 */
type WaitReason = "time" | "memory" | "keys" | "witness";

/** The owner of the held commands, which hands them over: appends them to the log, or forwards them. */
interface Holder<Command> {
  /** Tries again to hand a held command over. It is deleted here unless it has to go on waiting. */
  dispatch(command: Command): void;
  /** Ends a held command, which is then deleted here. */
  settle(command: Command, error: RaftError): void;
}

type UsedComponents = ComponentsWith<
  "network" | "state" | "disk" | "calls" | "observer" | "witnesses"
>;

/**
 * Admission control for the commands of a replica. It decides whether a command is *handed over* now, waits, or
 * is refused. A leader hands a command over by appending it to its log, and a follower by forwarding it to the
 * leader. A command that times out after that step has an unknown outcome, and still takes the group's time. So
 * commands that would not finish soon are *held* in a `CommandQueue`, where they can be refused as not applied.
 * Unlike etcd, which refuses proposals beyond a fixed backlog, this class also has a congestion window
 * (`CommandWindow`) that adapts to the latency of commands, and takes the deadline of each into account.
 *
 * A command is *in flight* from when it is handed over until its answer, and the commands that are timed together
 * are a *flight*. The commands of one member keep their order: while any command is held, new ones wait too,
 * unless they are marked to overtake. Raft's safety does not depend on this class, which only delays or refuses
 * commands that are not in the log yet. `docs/internals/overload.md` has a worked example.
 */
export class Admission<Command extends Candidate> implements QueueOwner<Command> {
  readonly #holder: Holder<Command>;
  readonly #components: UsedComponents;
  readonly #queue: CommandQueue<Command>;
  readonly #refusals = new RefusalMeter();
  /** Created by the first burst that needs it, since a host has thousands of replicas. */
  #bandwidthTest: BandwidthTest | undefined;
  /** The leader and the term for which the window was made. A `#term` of `none` forces a new window. */
  #leader: NodeId = none;
  #term: Term = none;
  /** What the first of the held commands waits for. */
  #waitReason: WaitReason = "time";
  /** The held command that is being dispatched. */
  #first: Command | undefined;
  /** The held commands that free memory, and when each has used half of its time. */
  readonly #freeing = new LazyMap<Command, number>();
  /** The flight that a leader's next command may join. */
  #open: Flight | undefined;
  /** The limits of the window for the present run of commands, once a second command has needed them. */
  #limits: WindowLimits | undefined;
  /** Whether this leader's entries had stalled at the last tick, and have not moved since. */
  #isStalled = false;
  /** Refusals share an error until the next tick, since making one costs more than a small command. */
  #busy: RaftError | undefined;

  constructor(components: UsedComponents, holder: Holder<Command>) {
    this.#holder = holder;
    this.#components = components;
    this.#queue = new CommandQueue(new CommandWindow(followerWindow), this);
  }

  get heldCount(): number {
    return this.#queue.waiting.count;
  }

  held(): readonly Command[] {
    return this.#queue.waiting.byOrigin().flat();
  }

  get load(): Pick<Load, "state" | "waitingMs" | "isDraining"> {
    return this.#queue.load;
  }

  /**
   * For how long many commands have been refused for lack of time, here or in a `CallQueue` in front of the
   * replica.
   */
  get refusingMs(): number {
    return this.#refusals.refusingMs(this.#components.clock.now());
  }

  /** Returns the congestion window for the present leader. A new leader or term begins a new window. */
  ensureWindow(): CommandWindow {
    const { leader, term } = this.#components.node;
    if (term !== this.#term || (leader !== this.#leader && !this.#missesLeader())) {
      this.#beginWindow(leader, term);
    }
    return this.#queue.window;
  }

  /**
   * Whether this follower has only stopped hearing its leader. A full link delays heartbeats too, and what was
   * forwarded is then still on its way. A new window would forget that, and fill the link further.
   */
  #missesLeader(): boolean {
    const { leader, id } = this.#components.node;
    return leader === none && this.#leader !== id;
  }

  #beginWindow(leader: NodeId, term: Term): void {
    this.#leader = leader;
    this.#term = term;
    this.#open = undefined;
    this.#isStalled = false;
    const apply = this.#components.state.pace.batchSize;
    const options = this.#leads() ? { queueMs: leaderQueueMs, apply } : followerWindow;
    this.#queue.window = new CommandWindow(options);
  }

  /**
   * Whether a command that has had no answer for long is more likely in a queue than lost. A session then does
   * not repeat it.
   */
  get isCongested(): boolean {
    if (this.load.state !== "calm" && this.#waitReason === "time") return true;
    const now = this.#components.clock.now();
    const window = this.ensureWindow();
    return (
      window.oldestMs(now) > callerQueueMs && (this.#leads() || !window.isStalled(now, "first"))
    );
  }

  /** See `Strain.commandDelayMs`. */
  get latencyMs(): number {
    const window = this.ensureWindow();
    return window.isStalled(this.#components.clock.now(), "first") ? 0 : window.latencyMs;
  }

  /**
   * Whether many bytes are in flight, and commands take far longer than the base latency. The health monitor
   * takes that for a sign of load.
   */
  get hasBytesQueued(): boolean {
    const { costBytes, latencyMs, baseLatencyMs } = this.ensureWindow();
    return (
      costBytes >= smallBytesMax &&
      latencyMs - baseLatencyMs > Math.max(baseLatencyMs, queuedMsMin / 2)
    );
  }

  /** Why this replica passes on no command now, and no change of members. */
  refusal(): RaftError | undefined {
    if (this.#components.loop.isDiskFull()) {
      return new RaftError("disk_full", "the disk is full; free some space on it");
    }
    const backlog = this.#fullBacklog();
    return backlog === undefined ? undefined : new RaftError("busy", backlog);
  }

  /** Like `refusal`, for a command that has waited. A full backlog does not refuse a held command. */
  refusalOfWaiting(candidate: Command): RaftError | undefined {
    return candidate.link !== undefined && !this.#components.loop.isDiskFull()
      ? undefined
      : this.refusal();
  }

  /** Why a new command of `length` bytes may not even wait beside the `pending` ones. */
  refusalOfNew(
    length: number,
    overtakes: boolean,
    pending: { readonly count: number; readonly bytes: number },
  ): RaftError | undefined {
    const { commandBytesMax } = this.#components.options;
    if (length > commandBytesMax) {
      return new RaftError(
        "too_large",
        `a command must have at most ${commandBytesMax} bytes: got ${length}`,
      );
    }
    assert(this.heldCount <= pending.count, "a held command is pending");
    const count = pending.count - (overtakes ? this.heldCount : 0);
    const bytes = pending.bytes - (overtakes ? this.#heldBytes() : 0);
    const isTooMany = count >= this.#components.options.proposalCountMax;
    const isTooMuch = count > 0 && bytes + length > this.#components.options.proposalBytesMax;
    if (!isTooMany && !isTooMuch) return this.refusal();
    if (this.heldCount > 0) return this.busyError();
    const amount = isTooMany ? count : `${bytes} bytes of`;
    return new RaftError("busy", `${amount} proposals are pending`);
  }

  /**
   * Why `candidate` is refused, or that it must be held; undefined if it may go on now. A leader must be
   * known. `pendingBytes` is the length of all pending commands. If it `awaitsKeys`, the leader cannot tell yet
   * whether its idempotency key fits. It is held all the same, so that no later command of its member passes it.
   */
  check(
    candidate: Command,
    pendingBytes: number,
    awaitsKeys: boolean,
  ): RaftError | "wait" | undefined {
    const isFirst = candidate === this.#first;
    this.#limits = undefined;
    if (candidate.link === undefined) this.#queue.load.onArrived(candidate.costBytes);
    if (!candidate.overtakes) {
      if (this.heldCount > 0 && !isFirst) return "wait";
      if (!this.#fitsWindow(candidate)) return this.#waitFor("time");
    }
    if (!this.#leads()) return undefined;
    if (awaitsKeys) return this.#waitFor("keys");
    const heldBytes = this.#heldBytes() - (isFirst ? candidate.bytes : 0);
    const objection = this.#objection(candidate.command, pendingBytes, heldBytes);
    return typeof objection === "string" ? this.#waitFor(objection) : objection;
  }

  /**
   * Whether a leader may append `command` right after one with the same options, in the same loop iteration. The
   * limits of the window are calculated once for such a run, which they cut. If this returns false, `check` decides.
   */
  admitsNext(command: Uint8Array, timeoutMs: number, pendingBytes: number): boolean {
    const { window, load } = this.#queue;
    const costBytes = command.length + overheadBytes;
    if (this.heldCount > 0 || this.#isStalled) return false;
    if (this.#limits === undefined || !window.fits(costBytes, this.#limits)) {
      this.#limits = window.limitsFor(timeoutMs, this.#components.clock);
      if (!window.fits(costBytes, this.#limits)) return false;
    }
    if (this.#objection(command, pendingBytes, 0) !== undefined) return false;
    load.onArrived(costBytes);
    return true;
  }

  /** What the memory or a witness has against a leader's `command`: a refusal, or what it must wait for. */
  #objection(
    command: Uint8Array,
    pendingBytes: number,
    heldBytes: number,
  ): RaftError | WaitReason | undefined {
    const verdict = this.#components.calls.memory.check(command, pendingBytes, heldBytes);
    if (verdict !== undefined) return verdict === "wait" ? "memory" : verdict;
    const objection = this.#components.witnesses.keeper?.checkCommand(command.length);
    return objection === "wait" ? "witness" : objection;
  }

  /** A command of `bytes` was appended at `index`. */
  onAppended(bytes: number, index: number): void {
    const costBytes = bytes + overheadBytes;
    const window = this.ensureWindow();
    const open = this.#open;
    if (open !== undefined && open.costBytes * batchCount < window.costBytes) {
      window.join(open, costBytes, index);
    } else {
      assert(
        index > (window.last?.position ?? none),
        "the flights of a leader are in the order of its log",
      );
      this.#open = window.enter(costBytes, this.#components.clock.now(), index);
    }
  }

  /** A command was forwarded in the request with that `id`. The result is for `onAnswered`. */
  onForwarded({ costBytes }: Command, id: number): Flight {
    return this.ensureWindow().enter(costBytes, this.#components.clock.now(), id);
  }

  /** Holds `candidate`. If it is already held, it keeps its place. */
  hold(candidate: Command): void {
    if (candidate.link !== undefined) return;
    this.#queue.waiting.add(candidate);
    if (this.heldCount === 1) this.#onFirstHeld(candidate);
    if (this.#waitReason === "memory" && this.#components.calls.memory.frees(candidate.command)) {
      this.#freeing.set(candidate, this.#components.clock.now() + candidate.timeoutMs / 2);
    }
  }

  #onFirstHeld(candidate: Command): void {
    const { clock } = this.#components;
    this.#update(clock.now());
    const window = this.ensureWindow();
    const leftMs = candidate.leftMs(clock);
    if (!this.#leads() || !window.needsLargerInitialWindow(leftMs)) return;
    (this.#bandwidthTest ??= new BandwidthTest(this.#components)).begin(() =>
      window.onFastLinks(leftMs),
    );
  }

  /** Returns whether `candidate` was held. */
  delete(candidate: Command): boolean {
    if (!this.#queue.waiting.delete(candidate)) return false;
    this.#freeing.delete(candidate);
    assert(this.#freeing.size <= this.heldCount, "only held commands wait to free memory");
    if (this.heldCount === 0) this.#update(this.#components.clock.now());
    return true;
  }

  /** The error `busy` for a command that cannot be held any longer. It says what the command waited for. */
  busyError(): RaftError {
    if (this.#waitReason === "memory") {
      return (this.#busy ??= this.#components.calls.memory.busyError());
    }
    if (this.#busy !== undefined) return this.#busy;
    if (this.#waitReason === "keys") {
      const reason =
        "the leader must apply earlier commands before it takes new idempotency keys: try again";
      return (this.#busy = new RaftError("busy", reason));
    }
    const { keeper } = this.#components.witnesses;
    if (this.#waitReason === "witness" && keeper !== undefined) {
      return (this.#busy = new RaftError("busy", keeper.describeWait()));
    }
    // The last commands in flight may have just ended.
    const { count } = this.ensureWindow();
    const which = count === 0 ? "earlier" : `${count} earlier`;
    const earlier = `${which} commands of node ${this.#components.node.id}`;
    const cause = causeOfWaiting(this.#components.observer.bottlenecks.bottleneck);
    return (this.#busy = new RaftError("busy", `${earlier} are waiting for ${cause}`));
  }

  /** Ends `command`, which cannot be held any longer. */
  giveUp(command: Command): void {
    if (this.#waitReason === "time") {
      this.#refusals.onLate(command, this.#queue.window, this.#components.clock.now());
    }
    this.#holder.settle(command, this.busyError());
  }

  /** `command` has run out of time after it was appended or forwarded. */
  onExpired({ timeoutMs }: Command): void {
    this.#queue.load.onExpired(timeoutMs);
  }

  /** A queue in front of the replica is overloaded, or has kept refusing commands for `refusingMs`. */
  onOverloadAhead(refusingMs?: number): void {
    const now = this.#components.clock.now();
    if (refusingMs === undefined) this.#queue.load.onOverloadAhead(now, this.ensureWindow());
    else this.#refusals.onRefusedAhead(refusingMs, now);
  }

  /** Ends the open flight, because its commands share one time of entry, and the next may come later. */
  endBatch(): void {
    this.#open = undefined;
  }

  /** The state machine may have applied entries, which frees capacity in a leader's window. */
  onApplied(): void {
    if (!this.#leads()) return;
    const { count } = this.ensureWindow();
    if (count > 0) {
      this.#serveUpTo(this.#components.node.appliedIndex, this.#components.clock.now());
    }
    if (this.#queue.window.count < count) {
      this.#open = undefined;
      this.#isStalled = false;
    }
    if (this.#waitReason !== "memory") this.release();
  }

  /** A follower has acknowledged entries, so a witness may no longer have to keep them. */
  onAcknowledged(): void {
    if (this.#waitReason === "witness") this.release();
  }

  /** `peer` has answered a request, which was forwarded in `flight` if it is still pending. */
  onAnswered(peer: NodeId, result: ForwardResult, flight: Flight | undefined): void {
    if (peer !== this.#components.node.leader) return;
    const window = this.ensureWindow();
    if (window.count === 0) return;
    const now = this.#components.clock.now();
    // A leader applies commands in their order, so the earlier ones have been answered too, or are lost.
    if (result.ok) this.#serveUpTo(result.requestId, now);
    else {
      const refused = flight ?? window.flightAt(result.requestId);
      if (refused !== undefined) window.drop(refused, now);
    }
  }

  /** What was forwarded to `peer` will not be answered. */
  onDisconnected(peer: NodeId): void {
    if (peer === this.#leader) this.#term = none;
  }

  /** Ticks have passed. `awaitsAnswer` says whether any forwarded command is still pending. */
  onTicks(awaitsAnswer: boolean): void {
    const { clock, electionTimeoutMs } = this.#components.options;
    const window = this.ensureWindow();
    const now = clock.now();
    this.#update(now);
    this.#busy = undefined;
    const isStalled = window.isStalled(now, "first") && window.oldestMs(now) > electionTimeoutMs;
    this.#isStalled = isStalled && this.#leads();
    // Frames may have been lost, and must not fill the window for good.
    if (isStalled && !this.#leads() && !awaitsAnswer) this.#term = none;
  }

  /** Hands over as many held commands as can be admitted. */
  release(): void {
    if (this.heldCount === 0 || this.#first !== undefined) return;
    const window = this.ensureWindow();
    const now = this.#components.clock.now();
    this.#update(now);
    // Each append wakes the replica, which then releases the next batch.
    const isPaced = this.#leads() && this.load.state === "overloaded";
    const batchBytes = Math.max(window.costBytesMax / batchCount, smallBytesMax);
    this.#queue.release(now, isPaced ? batchBytes : Infinity);
  }

  /** Refuses the held commands that no longer have the time, also those behind commands with later deadlines. */
  refuseLate(): void {
    if (this.heldCount === 0) return;
    const now = this.#components.clock.now();
    for (const commands of this.#queue.waiting.byOrigin()) {
      // A command that frees memory must not time out behind commands that wait for memory. So once it has
      // used half of its time, each command up to it is passed on if it can be, and refused otherwise.
      const urgentCount =
        1 + commands.findLastIndex((one) => (this.#freeing.get(one) ?? Infinity) <= now);
      for (const command of commands.slice(0, urgentCount)) {
        this.pass(command);
        if (command.link !== undefined) this.#holder.settle(command, this.busyError());
      }
      for (const command of commands) {
        if (command.link !== undefined && this.#isLate(command, now)) this.refuse(command);
      }
    }
  }

  /** Refuses all held commands with `error`. */
  stop(error: RaftError): void {
    this.#bandwidthTest?.stop();
    for (const command of this.held()) this.#holder.settle(command, error);
  }

  /** Refuses a late command, unless it frees memory, or may use the rest of its time to wait for a leader. */
  refuse(command: Command): boolean {
    if (this.#components.node.leader === none || this.#freeing.has(command)) return false;
    this.giveUp(command);
    return true;
  }

  /** Tries again to hand over a held command. */
  pass(command: Command): void {
    if (command.link === undefined) return;
    this.#first = command;
    this.#holder.dispatch(command);
    this.#first = undefined;
  }

  #serveUpTo(position: number, now: number): void {
    this.#refusals.onServed(this.#queue.serveUpTo(position, now), now);
  }

  #update(now: number): void {
    this.#queue.update(this.heldCount > 0 && this.#waitReason === "time", now);
  }

  #leads(): boolean {
    return this.#components.node.role === "leader";
  }

  #heldBytes(): number {
    const bytes = this.#queue.waiting.costBytes - overheadBytes * this.heldCount;
    assert(bytes >= 0, "each held command costs at least its overhead");
    return bytes;
  }

  /** Describes the backlog that is beyond its limit in bytes, if one is. */
  #fullBacklog(): string | undefined {
    const { unpersistedBytes } = this.#components.disk.queue;
    if (unpersistedBytes > this.#components.options.unpersistedBytesMax) {
      return `${unpersistedBytes} bytes of entries are waiting for the disk`;
    }
    // A follower only forwards commands, so the backlog of its own state machine does not matter.
    const unappliedBytes = this.#components.state.backlog.bytes;
    if (unappliedBytes <= this.#components.options.unappliedBytesMax || !this.#leads()) {
      return undefined;
    }
    return `${unappliedBytes} bytes of entries are waiting for the state machine`;
  }

  #fitsWindow(candidate: Command): boolean {
    if (candidate === this.#first && this.#fullBacklog() !== undefined) return false;
    const { clock } = this.#components;
    const window = this.ensureWindow();
    if (this.#isStalled) return false;
    if (window.admits(candidate.costBytes, candidate.leftMs(clock), clock)) return true;
    // Lost commands would keep a follower's window full. So after a stall, one small command is let through:
    // its answer shows that those before it have been answered or lost.
    return (
      !this.#leads() && candidate.bytes < smallBytesMax && window.isStalled(clock.now(), "last")
    );
  }

  #waitFor(waitReason: WaitReason): "wait" {
    if (waitReason !== this.#waitReason) this.#busy = undefined;
    this.#waitReason = waitReason;
    return "wait";
  }

  /**
   * A command that waits for anything but the window is refused early enough for the reason to reach its caller.
   */
  #isLate(command: Command, now: number): boolean {
    const marginMs = this.#waitReason === "time" ? 0 : marginMsOf(command.timeoutMs);
    return command.deadlineAt - now <= marginMs || this.#queue.isLate(command, now);
  }
}
