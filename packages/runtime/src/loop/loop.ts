import {
  asError,
  hasCode,
  type Message,
  type NodeId,
  none,
  RaftError,
  type RaftNode,
  type Ready,
} from "@quorate/core";
import type { Frame } from "@quorate/wire";
import type { Background } from "../api/background.ts";
import type { LeadershipEnd, ReplicaStatus } from "../api/status.ts";
import { setCallTimeout } from "../options/call-timeout.ts";
import { checkCallOptions, checkNotAborted, type ProposalOptions } from "../options/call.ts";
import { interruptionOf } from "../api/failure.ts";
import { figuresOf, type FigureSources } from "../observe/figures.ts";
import { flightRecordOf } from "../flight/recorded-node.ts";
import { transferLeadership } from "../leadership/calls.ts";
import { withShortProbes } from "../network/short-probes.ts";
import type { Disk, Receiver } from "../api/ports.ts";
import type {
  Answered,
  Applied,
  CallOptions,
  ReadOptions,
  Replica,
  ReplicaMembers,
  SnapshotTaken,
} from "../api/replica.ts";
import type { ReplicaEvent } from "../api/replica-event.ts";
import { prepareForJoiner } from "../snapshots/for-joiner.ts";
import { isInstall } from "../snapshots/sender.ts";
import { Scope } from "../time/scope.ts";
import type { LoopControl } from "./control.ts";
import type { Entries, LoopOptions, Opened } from "./opened.ts";
import { ReplicaParts } from "./parts.ts";
import { isOver, refusalIn, type ReplicaState, unhandedIn } from "./state.ts";
import { replicaStatusOf } from "./status.ts";
import { RoleMonitor } from "../observe/role-monitor.ts";
import { Ticker } from "../time/ticker.ts";
import { type Context, currentContext } from "../time/context.ts";
import { allEnded } from "../time/all-ended.ts";

const noOptions: ProposalOptions = {};

/**
 * The loop around the core. Data flows in one direction:
 *
 *     ticks, frames, calls ──► core ──pump──► outbox ──► network
 *          ▲                     ▲      ├───► snapshots ──► network
 *          │                     │      ├───► disk queue ──► log
 *          │                     │      ├───► apply queue ──► state machine
 *          │                     │      └───► reads
 *          └─────────────────────┴── persisted, applied, results
 *
 * Every event changes the core at once and requests a *pump*: one pass that takes the core's Readys
 * and hands their contents to the parts. The pump runs after the events that are already waiting,
 * so what arrives together is written, sent and applied together. A frame of messages and a finished
 * write are batches already, so their pump follows at once. There is never an `await` between
 * checking a condition and acting on it.
 *
 * The pump passes through these states:
 *
 * - Idle: an event calls `#wake`, which makes the pump due.
 * - Due (`#pumpIsDue`): the pump is scheduled, or held by an event that will run it at its end.
 * - Handing out: the pump takes Readys until the core has none left.
 * - Flushing: the pump starts the sends, the write and the applies. Afterwards it is idle, or due
 *   again if the core has new work.
 *
 * The replica as a whole is `running`, `full`, `removed`, `failed` or `closed`. `ReplicaState` lists
 * the transitions.
 *
 * While the disk is full (see `DiskGuard`), proposals are refused. The core then receives no ticks as
 * long as nothing can be written, and also for a while so that a replica with room can take over.
 * Without ticks, a leader falls silent and a follower does not campaign. Messages are still
 * answered, unless the answer would promise something about the disk.
 */
export class ReplicaLoop<Query, Answer> implements Replica<Query, Answer> {
  readonly id: NodeId;
  readonly members: ReplicaMembers;
  readonly background: Background;
  /** The handlers for what the network delivers. */
  readonly receiver: Receiver = {
    onFrame: (from, frame) => this.#context(() => this.#onFrame(from, frame)),
    onConnected: (peer, incarnation) => this.#event(() => this.#onConnected(peer, incarnation)),
    onDisconnected: (peer, reason) => this.#event(() => this.#onDisconnected(peer, reason)),
    onConnectFailed: (peer, reason) => this.#parts.observer.onConnectFailed(peer, reason),
    onPeerGone: (peer) => this.#event(() => this.#parts.failover.onPeerGone(peer)),
    onRemoved: (by) => this.#event(() => this.#onRemoved(by)),
    onPeerSeen: (node) => this.#event(() => this.#parts.members.onPeerSeen(node)),
    onForeignSeen: (node) => this.#event(() => this.#parts.members.onForeignSeen(node)),
  };
  readonly #options: LoopOptions<Query, Answer>;
  /** The context of the call that opened the replica. Events run in it, whichever caller has caused them. */
  readonly #context: Context;
  readonly #node: RaftNode;
  readonly #log: Opened["log"];
  readonly #store: Opened["store"];
  readonly #parts: ReplicaParts<Query, Answer>;
  #ticker: Ticker | undefined;
  #state: ReplicaState = { kind: "running" };
  /**
   * The node that has reported this node's removal, or `none`. The replica ends as `removed` once
   * it no longer leads.
   */
  #removedBy: NodeId = none;
  /**
   * Whether a pump is scheduled. It is true until `start`, so that nothing is sent before the
   * network is open.
   */
  #pumpIsDue = true;
  /**
   * The phase of the running pump, or undefined between pumps. While the pump "hands out" Readys,
   * it will still pick up any new work of the core, so no further pump is needed.
   */
  #pumping: "hands out" | "flushes" | undefined;
  #closing: Promise<void> | undefined;
  readonly #roleMonitor: RoleMonitor;
  readonly #sources: FigureSources;
  readonly #pumpNow = (): void => this.#pump();
  readonly #pumpEvent = (): void => this.#event(this.#pumpNow);
  readonly #onLeadershipEnded = (): LeadershipEnd | undefined =>
    this.#parts.leadership.onEnded(this.#state.kind === "full");

  constructor(options: LoopOptions<Query, Answer>, opened: Opened, read: Entries) {
    const { node, log, store } = opened;
    this.id = node.id;
    this.#options = options;
    setCallTimeout(this, options.callTimeoutMs);
    this.#context = currentContext(options.clock);
    this.#node = node;
    this.#log = log;
    this.#store = store;
    this.#roleMonitor = new RoleMonitor(node);
    this.#sources = { log, network: opened.network, roleMonitor: this.#roleMonitor };
    this.#parts = new ReplicaParts(options, opened, read, this.#control());
    if (this.#parts.diskGuard.isFull) this.#state = { kind: "full" };
    this.members = this.#parts.membersCalls;
    this.background = this.#parts.background;
    // The network must be told the members before it is opened.
    this.#parts.members.start();
  }

  /** Starts the ticks, the companions and the first pump. Called once, when the network is open. */
  start(): void {
    const { clock, tickMs, tickCatchUpMax } = this.#options;
    if (isOver(this.#state)) return;
    this.#ticker = new Ticker(clock, tickMs, tickCatchUpMax, (count, lateMs) =>
      this.#event(() => this.#onTicks(count, lateMs)),
    );
    this.#pumpIsDue = false;
    this.#parts.diskGuard.start();
    for (const companion of this.#parts.companions) {
      companion.start({
        replica: this,
        reserveBytes: this.#options.reserveBytes,
        restoredIndex: () => this.#parts.members.membership.table.restoredIndex,
        lease: () => this.#parts.members.membership.table.lease,
        proposeLease: (lease, index) => this.#parts.members.proposeLease(lease, index),
        connected: () => this.#parts.observer.contacts.connected,
        isUnfit: (id) => this.#parts.checkVoter(id) instanceof RaftError,
        prepareSnapshot: () =>
          prepareForJoiner(this.#parts.snapshotter, this.#store.newest, this.#node.appliedIndex),
      });
    }
    this.#wake();
  }

  propose(command: Uint8Array | string, options: ProposalOptions = noOptions): Promise<Applied> {
    return new Promise((resolve, reject) => {
      const refusal = this.#refusalOf(options);
      if (refusal !== undefined) throw refusal;
      const { timeoutMs = this.#options.callTimeoutMs } = options;
      try {
        this.#parts.proposals.submit(command, timeoutMs, options, resolve, reject);
      } catch (error) {
        this.#onBroken(error);
      }
      this.#parts.shutdown.observe();
    });
  }

  read(query: Query, options: ReadOptions = {}): Promise<Answered<Answer>> {
    const refusal = this.#refusalOf(options);
    if (refusal !== undefined) return Promise.reject(refusal);
    const { timeoutMs = this.#options.callTimeoutMs } = options;
    return this.#parts.reads.submit(query, options, timeoutMs);
  }

  transferLeadership(to?: NodeId, options: CallOptions = {}): Promise<NodeId> {
    return transferLeadership(this.#parts.calls, to, options, this.#options.callTimeoutMs);
  }

  async offerLeadership(to: NodeId): Promise<void> {
    if (!isOver(this.#state)) await this.#context(() => this.#parts.leadership.offer(to));
  }

  forgetLeader(): NodeId {
    const refusal = refusalIn(this.#state);
    if (refusal !== undefined) throw refusal;
    this.#wake();
    return this.#node.forgetLeader();
  }

  async snapshot(options: CallOptions = {}): Promise<SnapshotTaken> {
    const refusal = this.#refusalOf(options);
    if (refusal !== undefined) throw refusal;
    const scope = Scope.ofCall(this.#options.clock, options, this.#options.callTimeoutMs);
    try {
      const { snapshot, contentBytes } = await scope.wait(
        "a snapshot",
        this.#context(() => this.#parts.snapshotter.take()),
      );
      return { index: snapshot.index, term: snapshot.term, bytes: contentBytes };
    } catch (error) {
      if (!hasCode(error, "aborted")) throw error;
      // The snapshot goes on without its caller, so the outcome is unknown.
      throw new RaftError("aborted", "the call was aborted", { cause: options.signal?.reason });
    }
  }

  status(): ReplicaStatus {
    const core = this.#node.status();
    const figures = figuresOf(core, this.#sources, this.#parts);
    const { clusterId } = this.#options;
    return replicaStatusOf(clusterId, core, this.#state, this.#parts, figures);
  }

  backUpTo(disk: Disk, options: CallOptions): Promise<SnapshotTaken> {
    return this.#parts.backups.write(disk, options);
  }

  get mayBeStrained(): boolean {
    const { applyQueue, state, background, admission, leadership } = this.#parts;
    if (leadership.history.shownSlow !== undefined) return true;
    const isSlow = admission.waitingMs > 0 || state.pace.repeatedBlockMs > 0;
    return isSlow || applyQueue.running !== undefined || background.failing() !== undefined;
  }

  noteOverload(): void {
    this.#parts.admission.onWaiting();
  }

  flightRecord(): Uint8Array | undefined {
    const state = this.#state;
    return flightRecordOf(this.#node, state.kind === "failed" ? state.error : undefined);
  }

  subscribe(listener: (event: ReplicaEvent) => void): () => void {
    return this.#parts.events.subscribe(listener);
  }

  close(): Promise<void> {
    if (this.#closing === undefined) {
      const shutdown = this.#parts.shutdown.begin(this.#options.handOverTimeoutMs);
      this.#closing = shutdown === undefined ? this.#close() : this.#closeAfter(shutdown);
    }
    return this.#closing;
  }

  async #closeAfter(shutdown: Promise<void>): Promise<void> {
    await shutdown;
    await (isOver(this.#state) ? this.#closing : this.#close());
  }

  async #close(): Promise<void> {
    this.#state = { kind: "closed" };
    const stopped = new RaftError("stopped", "the replica was closed while the call was pending");
    await this.#shutDown(stopped);
  }

  /** Returns the interface through which the parts use the loop. */
  #control(): LoopControl {
    return {
      wake: () => this.#wake(),
      resume: (work) => this.#event(work),
      resumeAtOnce: (work) => this.#eventAtOnce(work),
      send: () => this.#wakeUnlessHandingOut(),
      sendNow: (messages) => {
        if (isOver(this.#state)) return;
        this.#parts.outbox.add(this.#parts.logReader.sendable(messages));
        this.#parts.outbox.flush();
      },
      fail: (error) => this.#end({ kind: "failed", error }),
      onPersisted: (number, messages) => this.#onPersisted(number, messages),
      onFull: () => this.#onDiskState("full"),
      onRecovered: () => this.#onDiskState("running"),
      isDiskFull: () => this.#state.kind === "full",
      isPumping: () => this.#pumping !== undefined,
      refusalOf: (options) => this.#refusalOf(options),
      isSilent: () => this.#isSilent(),
      maySend: () => this.#state.kind !== "failed",
    };
  }

  // Events: each one changes the core and requests a pump.

  /**
   * Runs `work` as one event. Proposals and frames, which are the most frequent events, repeat this
   * code inline to avoid a closure.
   */
  #event(work: () => void): void {
    try {
      this.#context(work);
    } catch (error) {
      this.#onBroken(error);
    }
    this.#parts.shutdown.observe();
  }

  #eventAtOnce(work: () => void): void {
    const isHeld = this.#holdPump();
    this.#event(work);
    if (isHeld) this.#pumpEvent();
  }

  /** Stops the replica because an event has thrown, which means that an invariant is broken. */
  #onBroken(error: unknown): void {
    this.#end({ kind: "failed", error: asError(error) });
  }

  #onTicks(count: number, lateMs: number): void {
    const { tickMs, tickCatchUpMax } = this.#options;
    const { leadership, leaderMonitor, reads, diskGuard, observer } = this.#parts;
    observer.onTicks(lateMs, this.#state.kind === "full");
    leaderMonitor.onTicks(count);
    if (lateMs >= tickMs * tickCatchUpMax) reads.onPause();
    const unheld = this.#parts.onTicks(count, lateMs);
    if (!diskGuard.isAtRest) {
      leadership.onTicks(count, lateMs);
      const passing = leadership.isFrozen ? 0 : unheld;
      for (let tick = 0; tick < passing; tick++) this.#node.tick();
    }
    this.#wake();
  }

  #onConnected(peer: NodeId, incarnation: Uint8Array | undefined): void {
    if (!isOver(this.#state)) this.#parts.onConnected(peer, incarnation);
  }

  #onDisconnected(peer: NodeId, reason: string): void {
    if (!isOver(this.#state)) this.#parts.onDisconnected(peer, reason);
  }

  #onFrame(from: NodeId, frame: Frame): void {
    if (isOver(this.#state)) return;
    const { inbox, observer, leaderMonitor, shutdown } = this.#parts;
    // The sender has already batched the messages that belong together, so the pump follows at
    // once.
    const isHeld = frame.type === "raft" && this.#holdPump();
    try {
      inbox.take(from, frame);
      observer.onFrame(from);
      leaderMonitor.onHeard(from);
    } catch (error) {
      this.#onBroken(error);
    }
    if (isHeld) this.#pumpEvent();
    else shutdown.observe();
  }

  #onRemoved(by: NodeId): void {
    if (isOver(this.#state)) return;
    this.#removedBy = by;
    this.#parts.leadership.retire();
    this.#wake();
  }

  #onPersisted(number: number, messages: readonly Message[]): void {
    this.#node.persisted(number);
    if (messages.length > 0) this.#parts.bootstrap.promise(messages);
    this.#wakeUnlessHandingOut();
  }

  #onDiskState(kind: "full" | "running"): void {
    this.#state = { kind };
    this.#parts.events.emit({ kind: kind === "full" ? "disk-full" : "disk-recovered" });
    this.#parts.idleGroup?.stir();
  }

  // The pump passes the core's decisions to the parts that carry them out.

  #wake(): void {
    if (this.#pumpIsDue || isOver(this.#state)) return;
    this.#pumpIsDue = true;
    this.#options.clock.defer(this.#pumpEvent);
  }

  #wakeUnlessHandingOut(): void {
    if (this.#pumping !== "hands out") this.#wake();
  }

  /**
   * Prevents a pump from being scheduled, and returns true. The caller must then run the pump
   * itself. Returns false, and changes nothing, if a pump is already scheduled or running.
   */
  #holdPump(): boolean {
    if (this.#pumpIsDue || this.#pumping !== undefined) return false;
    this.#pumpIsDue = true;
    return true;
  }

  #pump(): void {
    this.#pumpIsDue = false;
    if (isOver(this.#state)) return;
    this.#pumping = "hands out";
    this.#parts.proposals.startDeadline();
    const { members, outbox, diskQueue, applyQueue, applyBacklog, reads } = this.#parts;
    if (this.#state.kind === "running") this.#parts.firstCampaign.observe();
    members.observe();
    if (!this.#isSilent()) reads.request();
    this.#observe();
    while (this.#node.hasReady && !isOver(this.#state)) {
      const ready = this.#node.ready();
      this.#node.accept(ready);
      this.#handOut(ready);
      this.#observe();
    }
    // A listener for events may have closed the replica.
    if (isOver(this.#state)) return;
    this.#pumping = "flushes";
    outbox.flush();
    this.#parts.buffers?.sweep();
    diskQueue.flush();
    this.#parts.commitNotifier?.observe();
    if (!diskQueue.hasQueued) this.#parts.runs.forget();
    applyQueue.run();
    applyBacklog.count();
    this.#parts.admission.onApplied();
    this.#ticker?.keepAlive(!this.#parts.leadership.isAlone);
    this.#ticker?.setStride(this.#parts.stride);
    this.#pumping = undefined;
    if (this.#node.hasReady) this.#wake();
  }

  #handOut(ready: Ready): void {
    const { outbox, sender, diskQueue, applyQueue, logReader, receiver, reads } = this.#parts;
    const addressed = this.#parts.leadership.redirect(ready.messages);
    const selected = this.#parts.heartbeats?.select(addressed) ?? addressed;
    const needed = this.#parts.probes.select(selected);
    const messages = logReader.sendable(withShortProbes(needed, this.#node));
    outbox.add(messages.some(isInstall) ? sender.sendInstalls(messages) : messages);
    diskQueue.accept(ready);
    if (ready.snapshot !== undefined) {
      logReader.onInstall();
      this.#parts.buffers?.giveUp();
      applyQueue.install(receiver.restorable(ready.snapshot));
    }
    if (!logReader.holdsCommitted(ready.committed)) applyQueue.push(ready.committed);
    reads.onReadStates(ready.reads);
  }

  /** Reports a new leader or role, and lets work that waited for a leader continue. */
  #observe(): void {
    const { events, leadership, sender, proposals, reads, calls } = this.#parts;
    leadership.observe();
    sender.observe();
    const role = this.#roleMonitor.roleChange(this.#onLeadershipEnded);
    if (role !== undefined) events.emit(role);
    const by = this.#removedBy;
    if (by !== none && this.#node.role !== "leader") this.#end({ kind: "removed", by });
    if (isOver(this.#state)) return;
    const leader = this.#roleMonitor.leaderChange();
    if (leader === undefined) return;
    this.#parts.background.onLeaderChanged();
    events.emit(leader);
    proposals.retry();
    reads.retry();
    calls.retry();
  }

  // The remaining methods enforce limits, and end the replica.

  /**
   * Whether this node is a leader that gives way because its disk is full. It then starts no reads,
   * since they would send heartbeats.
   */
  #isSilent(): boolean {
    return this.#node.role === "leader" && this.#parts.diskGuard.givesWay;
  }

  /** Returns why a call with `options` cannot be accepted now, or undefined if it can. */
  #refusalOf(options: ProposalOptions): RaftError | undefined {
    const state = this.#parts.shutdown.isWaiting ? ({ kind: "closed" } as const) : this.#state;
    const check = options?.isInternal === true ? checkNotAborted : checkCallOptions;
    return refusalIn(state) ?? check(options);
  }

  /** Stops the replica because of an error, or because the group has removed it. */
  #end(state: Extract<ReplicaState, { readonly kind: "failed" | "removed" }>): void {
    if (isOver(this.#state)) return;
    this.#state = state;
    const pending =
      state.kind === "failed"
        ? interruptionOf(state.error)
        : new RaftError("stopped", `node ${this.id} was removed from the group`);
    this.#closing = this.#shutDown(pending);
    this.#parts.events.emit(state);
  }

  /**
   * Settles every call and frees all resources. Never rejects, because an error can do no more harm
   * at this point.
   */
  async #shutDown(pending: RaftError): Promise<void> {
    const closed = unhandedIn(this.#state);
    this.#ticker?.stop();
    this.#parts.observer.contacts.clear();
    await this.#context(() => this.#parts.stop(closed, pending));
    await allEnded([this.#log.close(), this.#store.close(), this.#options.network.close()]);
    if (this.#options.unlockDisk !== undefined) await this.#options.unlockDisk();
  }
}
