import {
  asError,
  assert,
  at,
  type ConfState,
  type Entry,
  type LogIndex,
  type Message,
  type NodeId,
  none,
  type RaftError,
  type RaftNode,
  type Snapshot,
  totalEntryBytes,
} from "@quorate/core";
import type { Frame } from "@quorate/wire";
import { damageOf, failureOf, machineFailureOf } from "../api/failure.ts";
import type { Receiver, Timer } from "../api/ports.ts";
import type { Applied, Replica } from "../api/replica.ts";
import type { LeadershipEnd, ReplicaStatus } from "../api/status.ts";
import type { Entries } from "../base/resources.ts";
import { methods } from "../calls/calls.ts";
import { checkCallOptions, checkNotAborted, type ProposalOptions } from "../options/call.ts";
import type { Restorable } from "../state/apply-queue.ts";
import { allEnded } from "../time/all-ended.ts";
import { type Context, currentContext } from "../time/context.ts";
import { Inbox } from "./inbox.ts";
import type { Opened, RunningOptions } from "./opened.ts";
import { Components } from "./components.ts";
import {
  type Ending,
  hasWithdrawn,
  isOver,
  pendingIn,
  publishedKindOf,
  refusalIn,
  type ReplicaState,
  unhandedIn,
} from "./state.ts";
import { replicaStatusOf } from "./status.ts";
import {
  startCompanions,
  stopComponents,
  tellConnected,
  tellDisconnected,
  tellHeard,
  tellRestored,
  withdrawComponents,
} from "./tell.ts";
import { ReplicaTicks } from "./ticks.ts";

/**
 * The loop around the core. Data flows in one direction:
 *
 *     ticks, frames, calls ──► core ──pump──► sender ──► network
 *          ▲                     ▲      ├───► snapshots ──► network
 *          │                     │      ├───► disk queue ──► log
 *          │                     │      ├───► apply queue ──► state machine
 *          │                     │      └───► reads
 *          └─────────────────────┴── persisted, applied, results
 *
 * Every event changes the core at once and requests a *pump*: one pass of the Ready loop, as in etcd, which takes the
 * core's Readys and hands their contents to the modules. The pump runs after the events that are already waiting, so
 * what arrives together is written, sent and applied together. A frame of messages and a finished write are batches
 * already, so their pump follows at once. There is never an `await` between checking a condition and acting on it.
 *
 * The pump passes through these states:
 *
 * - Idle: an event calls `wake`, which makes the pump due.
 * - Due (`#pumpIsDue`): the pump is scheduled, or held by an event that will run it at its end.
 * - Handing out: the pump takes Readys until the core has none left.
 * - Flushing: the pump starts the sends, the write and the applies. Afterwards it is idle, or due
 *   again if the core has new work.
 *
 * The replica as a whole has a state too, whose transitions `ReplicaState` shows.
 */
export class ReplicaLoop {
  readonly components: Components;
  /** The context of the call that opened the replica. Events run in it, whichever caller has caused them. */
  readonly context: Context;
  readonly #node: RaftNode;
  readonly #ticks: ReplicaTicks;
  readonly #inbox: Inbox;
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
  /** Whether `close` is waiting for the check of the files, or for the save that follows. */
  #isFinishing = false;
  /** The snapshot from which the state machine was just restored, until the core has been told. */
  #restored: Restorable | undefined;
  /** Whether the last batch of applied entries consisted only of commands. */
  #wereCommands = false;
  /** The core's `roleMark` and configuration when they were last observed. */
  #observedRole: object | undefined;
  #observedConf: ConfState | undefined;
  readonly #pumpNow = (): void => this.#pump();
  readonly #pumpEvent = (): void => this.resume(this.#pumpNow);
  readonly #onLeadershipEnded = (): LeadershipEnd | undefined =>
    this.components.leadership.own.onEnded(this.isDiskFull());

  constructor(options: RunningOptions, opened: Opened, read: Entries) {
    this.context = currentContext(options.clock);
    this.#node = opened.node;
    this.components = new Components(options, opened, read, this);
    this.#ticks = new ReplicaTicks(this.components);
    this.#inbox = new Inbox(this.components, this.#ticks.schedule);
    this.components.snapshots.snapshotter.start();
    if (this.components.disk.guard.isFull) this.#state = { kind: "full" };
    // The network must be told the members before it is opened.
    this.components.members.start();
  }

  // The path of a write. `propose` has appended an entry to the core's log, and has asked for a pump.

  /** Passes the core's decisions to the modules, and then starts the sends, the write and the applies. */
  #pump(): void {
    const { network, disk, state, calls } = this.components;
    if (!this.#beginPump()) return;
    while (this.#node.hasReady && !isOver(this.#state)) {
      const ready = this.#node.ready();
      this.#node.accept(ready);
      network.frameSender.add(this.#sendable(ready.messages));
      disk.queue.accept(ready);
      if (ready.snapshot !== undefined) this.#install(ready.snapshot);
      if (!disk.reader.holdsCommitted(ready.committed)) state.queue.push(ready.committed);
      calls.reads.onReadStates(ready.reads);
      this.#observe();
    }
    // A listener for events may have closed the replica.
    if (isOver(this.#state)) return;
    this.#pumping = "flushes";
    network.frameSender.flush();
    disk.flush();
    this.components.leadership.notifier?.observe();
    state.flush();
    this.#endPump();
  }

  /**
   * The Readys up to `number` are durable. A follower now sends its acknowledgements, which are among
   * `messages`, and a leader counts its own.
   */
  onPersisted(number: number, messages: readonly Message[]): void {
    this.#node.persisted(number);
    if (messages.length > 0) this.components.bootstrap.promise(messages);
    this.send();
  }

  /**
   * A later pump has given committed entries to the state machine, whose results settle the proposals. There
   * is at least one entry, and each command has its result at the same place. `onApplied` follows.
   */
  onEntriesApplied(entries: readonly Entry[], results: readonly (Uint8Array | undefined)[]): void {
    const { members, snapshots, disk, calls, digests, gate } = this.components;
    assert(results.length === entries.length, "each entry has its place among the results");
    assert(
      at(entries, 0).index === this.#node.appliedIndex + 1,
      "I5: the core hears of each entry",
    );
    this.#wereCommands = !results.includes(undefined);
    if (!this.#wereCommands) {
      members.onEntriesApplied(entries);
      snapshots.snapshotter.onOthersApplied(entries);
    }
    const bytes = totalEntryBytes(entries);
    snapshots.snapshotter.onEntriesApplied(entries, bytes);
    disk.onEntriesApplied(entries, bytes, results);
    if (!hasWithdrawn(this.#state)) calls.proposals.onEntriesApplied(entries, results);
    digests.onEntriesApplied(entries);
    gate?.onApplied(at(entries, entries.length - 1).term);
  }

  // The details of that path.

  /**
   * The state machine was restored from a snapshot, which replaces everything up to its index. Nobody will
   * learn the results of entries that had not been applied before. `onApplied` follows.
   */
  onRestored(from: Restorable): void {
    assert(this.#restored === undefined, "the core hears of each restore before the next");
    this.#restored = from;
  }

  /** Tells the core, and then the modules, that the state machine has applied everything up to `index`. */
  onApplied(index: LogIndex): void {
    const { members, snapshots, disk, calls, leadership, gate } = this.components;
    assert(index <= this.#node.commitIndex, "I9: only what is committed is applied");
    this.#node.applied(index);
    disk.reader.evict();
    const restored = this.#restored;
    this.#restored = undefined;
    assert(
      restored === undefined || restored.snapshot.index === index,
      "I14: a restore ends at its snapshot",
    );
    if (restored === undefined) members.onApplied();
    else tellRestored(this.components, restored);
    snapshots.onApplied(index);
    calls.memory.measure();
    leadership.notifier?.onApplied();
    gate?.observe();
    // A pump does this once, after all its calls of the state machine.
    if (this.#pumping === undefined) calls.admission.onApplied();
    // If only commands were applied and the core has no work, no module needs a pump.
    if (restored !== undefined || !this.#wereCommands || this.#node.hasReady) this.wake();
  }

  /**
   * Lets the modules give the core the inputs that they have collected. Returns false if the replica is over.
   */
  #beginPump(): boolean {
    const { calls, members, leadership } = this.components;
    assert(this.#pumpIsDue, "a pump runs only if it is due");
    this.#pumpIsDue = false;
    if (isOver(this.#state)) return false;
    assert(this.#pumping === undefined, "there is one pump at a time");
    this.#pumping = "hands out";
    calls.proposals.startDeadline();
    if (this.#state.kind !== "withdrawn") {
      if (this.#state.kind === "running") leadership.firstCampaign.observe();
      members.observe();
      if (!this.isSilent()) calls.reads.request();
    }
    this.#observe();
    return true;
  }

  #endPump(): void {
    assert(this.#pumping === "flushes", "a pump flushes before it ends");
    this.components.calls.admission.onApplied();
    if (!hasWithdrawn(this.#state)) this.#ticks.adjust();
    this.#pumping = undefined;
    if (this.#node.hasReady) this.wake();
  }

  /**
   * Returns the messages that leave now. Appends of evicted entries and snapshots are read and sent later.
   */
  #sendable(messages: readonly Message[]): readonly Message[] {
    const { leadership, network, disk, snapshots } = this.components;
    const addressed = leadership.own.redirect(messages);
    if (addressed.length === 0) return addressed;
    return snapshots.sender.sendInstalls(disk.reader.sendable(network.needed(addressed)));
  }

  /** Sends `messages` without a pump, after the appends that the core has handed out. */
  sendNow(messages: readonly Message[]): void {
    if (isOver(this.#state)) return;
    const { network, disk } = this.components;
    network.frameSender.add(disk.reader.sendable(messages));
    network.frameSender.flush();
    // The core probes a peer for which the network has refused a frame.
    if (this.#node.hasReady) this.wake();
  }

  #install(snapshot: Snapshot): void {
    const { disk, state, snapshots } = this.components;
    disk.onInstall();
    state.queue.install(snapshots.receiver.restorable(snapshot));
  }

  /** Lets the modules follow the core's role and configuration. Most events change neither. */
  #observe(): void {
    const { roleMark, confState } = this.#node;
    const isKnown = roleMark === this.#observedRole && confState === this.#observedConf;
    if (isKnown && this.#removedBy === none && this.components.leadership.own.isSettled) return;
    this.#observedRole = roleMark;
    this.#observedConf = confState;
    this.#observeRole();
  }

  /** Reports a new leader or role, and lets work that waited for a leader continue. */
  #observeRole(): void {
    const { events, roleMonitor, background, leadership, snapshots, calls } = this.components;
    leadership.own.observe();
    snapshots.sender.observe();
    const role = roleMonitor.roleChange(this.#onLeadershipEnded);
    if (role !== undefined) events.emit(role);
    const by = this.#removedBy;
    if (by !== none && this.#node.role !== "leader") this.#end({ kind: "removed", by });
    if (isOver(this.#state)) return;
    const leader = roleMonitor.leaderChange();
    if (leader === undefined) return;
    background.onLeaderChanged();
    events.emit(leader);
    calls.onLeaderChanged();
  }

  /** Schedules a pump, because the core has new work. */
  wake(): void {
    if (this.#pumpIsDue || isOver(this.#state)) return;
    this.#pumpIsDue = true;
    this.components.clock.defer(this.#pumpEvent);
  }

  /** Makes sure that a pump flushes the messages that wait in the frame sender. */
  send(): void {
    if (this.#pumping !== "hands out") this.wake();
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

  // Events: each one changes the core and requests a pump.

  /** Accepts a command. See `Replica.propose`. */
  propose(command: Uint8Array | string, options: ProposalOptions): Promise<Applied> {
    return new Promise((resolve, reject) => {
      const refusal = this.refusalOf(options);
      if (refusal !== undefined) throw refusal;
      const { timeoutMs = this.components.options.callTimeoutMs } = options;
      try {
        this.components.calls.proposals.submit(command, timeoutMs, options, resolve, reject);
      } catch (error) {
        this.fail(asError(error));
      }
      this.components.leadership.shutdown.observe();
    });
  }

  /** Returns the handlers for what the network delivers. */
  receiver(): Receiver {
    const { network, members, leadership } = this.components;
    return {
      onFrame: (from, frame) => this.context(() => this.#onFrame(from, frame)),
      onConnected: (peer, incarnation) => this.resume(() => this.#onConnected(peer, incarnation)),
      onDisconnected: (peer, reason) => this.resume(() => this.#onDisconnected(peer, reason)),
      onConnectFailed: (peer, reason) =>
        network.contacts.onConnectFailed(peer, reason, this.#node.confState),
      onPeerGone: (peer) => this.resume(() => leadership.failover.onPeerGone(peer)),
      onRemoved: (by) => this.resume(() => this.#onRemoved(by)),
      onPeerSeen: (node) => this.resume(() => members.onPeerSeen(node)),
      onForeignSeen: (node) => this.resume(() => members.onForeignSeen(node)),
    };
  }

  /**
   * Runs `work` as one event: if it throws, the replica stops. Components use this for work that continues after
   * I/O, and `after` for timers. Proposals and frames, which are the most frequent events, repeat this code
   * inline to avoid a closure.
   */
  readonly resume = (work: () => void): void => {
    this.context(() => this.#run(work));
  };

  /** Runs `work` as one event after `ms` milliseconds. */
  after(ms: number, work: () => void): Timer {
    return this.components.clock.setTimer(ms, () => this.resume(work));
  }

  /** Like `resume`, for a caller that is already in the replica's context. */
  #run(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.fail(asError(error));
    }
    this.components.leadership.shutdown.observe();
  }

  /**
   * Runs `work` as `resume` does. If the work needs a pump, the pump runs immediately, because no further
   * events are expected to arrive with it.
   */
  resumeAtOnce(work: () => void): void {
    const isHeld = this.#holdPump();
    this.context(() => {
      this.#run(work);
      if (isHeld) this.#run(this.#pumpNow);
    });
  }

  #onConnected(peer: NodeId, incarnation: Uint8Array | undefined): void {
    if (isOver(this.#state)) return;
    this.#ticks.schedule?.onConnected?.();
    tellConnected(this.components, peer, incarnation);
  }

  #onDisconnected(peer: NodeId, reason: string): void {
    if (!isOver(this.#state)) tellDisconnected(this.components, peer, reason);
  }

  #onFrame(from: NodeId, frame: Frame): void {
    if (isOver(this.#state)) return;
    if (this.#state.kind === "withdrawn" && frame.type !== "call-result") return;
    // The sender has already batched the messages that belong together, so the pump follows at
    // once.
    const isHeld = frame.type === "raft" && this.#holdPump();
    try {
      this.#inbox.take(from, frame);
      tellHeard(this.components, from);
    } catch (error) {
      this.fail(asError(error));
    }
    if (isHeld) this.#run(this.#pumpNow);
    else this.components.leadership.shutdown.observe();
  }

  #onRemoved(by: NodeId): void {
    if (isOver(this.#state)) return;
    this.#removedBy = by;
    this.components.leadership.own.resign("removed");
    this.wake();
  }

  /** The disk has become full, or has space again for the reserve and for the log to continue. */
  onDiskState(kind: "full" | "running"): void {
    if (isOver(this.#state)) return;
    const isWithdrawn = this.#state.kind === "withdrawn";
    this.#state = isWithdrawn ? { kind: "withdrawn", isDiskFull: kind === "full" } : { kind };
    this.components.events.emit({ kind: kind === "full" ? "disk-full" : "disk-recovered" });
    this.resumeTicks();
  }

  /** Resumes the ticks of an idle group, which holds them to save timers and heartbeats (see `IdleGroup`). */
  resumeTicks(): void {
    this.#ticks.idleGroup?.resumeTicks();
  }

  // The state of the replica, from its start to its end.

  /**
   * Starts the ticks, the companions of `replica` and the first pump. Called once, when the network is open.
   */
  start(replica: Replica<unknown, unknown>): void {
    if (isOver(this.#state)) return;
    assert(this.#pumpIsDue && this.#pumping === undefined, "no pump runs before the start");
    this.#ticks.start();
    this.#pumpIsDue = false;
    this.components.disk.guard.start();
    this.components.digests.start();
    startCompanions(this.components, replica);
    this.wake();
  }

  get state(): ReplicaState {
    return this.#state;
  }

  status(): ReplicaStatus {
    const core = this.#node.status();
    return replicaStatusOf(this.#ticks.idleGroup?.amend(core) ?? core, this.components);
  }

  /**
   * Whether this node is a leader that gives way because its disk is full. It then starts no reads,
   * since they would send heartbeats.
   */
  isSilent(): boolean {
    const { guard } = this.components.disk;
    return guard.isFull && this.#node.role === "leader" && guard.givesWay;
  }

  /** Whether the replica refuses commands for lack of space on its disk. */
  isDiskFull(): boolean {
    return publishedKindOf(this.#state) === "full";
  }

  /**
   * Whether an answer, a command or a call of `method` may still be sent to other nodes. A replica that has
   * failed sends none, and one that has withdrawn only asks how far the others have come.
   */
  maySend(method?: number): boolean {
    return (
      this.#state.kind !== "failed" && (!hasWithdrawn(this.#state) || method === methods.askApplied)
    );
  }

  /** Returns why a call with `options` cannot be accepted now, or undefined if it can. */
  refusalOf(options: ProposalOptions): RaftError | undefined {
    const isClosing = this.#isFinishing || this.components.leadership.shutdown.isWaiting;
    const state = isClosing ? ({ kind: "closed" } as const) : this.#state;
    const check = options?.isInternal === true ? checkNotAborted : checkCallOptions;
    return refusalIn(state) ?? check(options);
  }

  close(): Promise<void> {
    if (this.#closing !== undefined) return this.#closing;
    if (isOver(this.#state)) return this.#close();
    const { options, leadership } = this.components;
    const shutdown = leadership.shutdown.begin(options.handOverTimeoutMs);
    if (shutdown !== undefined) return (this.#closing = shutdown.then(() => this.#finish()));
    return this.#finish();
  }

  /** Closes the replica once it is clear that its state is not the last copy of the data. */
  #finish(): Promise<void> {
    const checking = isOver(this.#state) ? undefined : this.components.fileWatch?.finish();
    if (checking === undefined) return this.#close();
    this.#isFinishing = true;
    return (this.#closing = checking.then(() => this.#close()));
  }

  async #close(): Promise<void> {
    this.#end({ kind: "closed" });
    // A companion that closes its replica while it is being stopped comes here before `#end` has returned.
    if (this.#closing === undefined) await Promise.resolve();
    await this.#closing;
  }

  /**
   * Takes the replica out of its group for good, because its log was deleted or has failed. It neither votes nor
   * acknowledges from now on, but keeps its state, and answers local reads until it fails or is closed. Other
   * calls wait as they do without a leader: an error might end the program before the state is saved.
   */
  withdraw(): void {
    if (isOver(this.#state) || this.#state.kind === "withdrawn") return;
    this.#state = { kind: "withdrawn", isDiskFull: this.isDiskFull() };
    this.#ticks.stop();
    withdrawComponents(this.components);
    this.wake();
  }

  /** Stops the replica with `error`, because it cannot continue. */
  fail(error: Error): void {
    this.#end({ kind: "failed", error });
  }

  /** Stops the replica because its disk has failed with `error`, and can no longer be trusted. */
  onStorageFailed(error: unknown): void {
    const fail = (): void => this.fail(failureOf("storage_failed", error));
    const { fileWatch } = this.components;
    if (fileWatch === undefined) fail();
    else fileWatch.onStorageFailed(fail);
  }

  /**
   * Stops the replica because its state machine has thrown, or has violated its contract. `work` says what it
   * was doing, such as "applying log index 7".
   */
  onMachineFailed(error: unknown, work: string): void {
    this.fail(damageOf(error) ?? machineFailureOf(error, work));
  }

  /**
   * Stops the replica if `error` says that the files of its state machine are damaged. This is for calls whose
   * other errors the replica survives.
   */
  stopIfDamaged(error: unknown): void {
    const damage = damageOf(error);
    if (damage !== undefined) this.fail(damage);
  }

  /** Stops the replica, unless it has stopped. */
  #end(ending: Ending): void {
    if (isOver(this.#state)) return;
    const { events, roleMonitor } = this.components;
    this.#state = { wasWithdrawn: hasWithdrawn(this.#state), ...ending };
    this.#closing = this.#shutDown(pendingIn(ending, this.#node.id));
    for (const event of roleMonitor.endings()) events.emit(event);
    if (ending.kind !== "closed") events.emit(ending);
  }

  /**
   * Settles every call and frees all resources. Never rejects, because an error can do no more harm
   * at this point.
   */
  async #shutDown(pending: RaftError): Promise<void> {
    const closed = unhandedIn(this.#state);
    const { options, log, store } = this.components;
    await this.context(() => {
      this.#ticks.stop();
      return stopComponents(this.components, closed, pending);
    });
    await allEnded([log.close(), store.close(), options.network.close()]);
    if (options.unlockDisk !== undefined) await options.unlockDisk();
  }
}
