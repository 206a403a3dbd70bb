import { at, isMember, type LogIndex, type NodeId, type RaftError } from "@quorate/core";
import { BatchFramer, Runs } from "@quorate/wire";
import { machineFailureOf } from "../api/failure.ts";
import type { ReplicaStatus } from "../api/status.ts";
import type { DiskGuard } from "../disk/guard.ts";
import { CommitNotifier } from "../leadership/commit-notifier.ts";
import type { LeaderMonitor } from "../leadership/leader-monitor.ts";
import type { FastFailover } from "../leadership/fast-failover.ts";
import { FirstCampaign } from "../leadership/first-campaign.ts";
import type { Bootstrap } from "../members/bootstrap.ts";
import type { Snapshotter } from "../snapshots/snapshotter.ts";
import type { SnapshotReceiver } from "../snapshots/receiver.ts";
import type { SnapshotSender } from "../snapshots/sender.ts";
import { ApplyBacklog } from "../state/apply-backlog.ts";
import { ApplyQueue, type ExclusiveTask, type Restorable } from "../state/apply-queue.ts";
import type { CommandBuffers } from "../state/command-buffers.ts";
import { Calls, type CallsDeps, methods } from "../calls/calls.ts";
import { CompanionLink } from "../calls/companion-link.ts";
import { BackgroundTasks } from "../time/background.ts";
import { Deadlines } from "../time/deadlines.ts";
import { Digests } from "../digests/digests.ts";
import type { Backups } from "../disk/backups.ts";
import type { LogReader } from "../disk/log-reader.ts";
import type { DiskQueue } from "../disk/queue.ts";
import { Events } from "../observe/events.ts";
import type { GracefulShutdown } from "../leadership/graceful-shutdown.ts";
import { Forwarding } from "../calls/forwarding.ts";
import type { LoopControl } from "./control.ts";
import type { Inbox } from "./inbox.ts";
import { newInbox } from "./inbox-part.ts";
import type { Leadership } from "../leadership/leadership.ts";
import { transferMethod } from "../leadership/calls.ts";
import { entriesMethod } from "../start/serve-entries.ts";
import { restoredMembership } from "../members/table.ts";
import { Instrumentation } from "../observe/instrumentation.ts";
import type { Members } from "../members/members.ts";
import { MemoryGuard } from "../admission/memory-guard.ts";
import { type MembersCalls, membersCallsOf } from "../members/calls.ts";
import { Observer } from "../observe/observer.ts";
import { HeartbeatFilter } from "../network/heartbeat-filter.ts";
import type { TickSchedule } from "../time/idle.ts";
import type { IdleGroup } from "../time/idle-group.ts";
import { IdleTicks } from "../time/idle-ticks.ts";
import { Outbox } from "../network/outbox.ts";
import { ProbeFilter } from "../network/probe-filter.ts";
import { Proposals } from "../calls/proposals.ts";
import { Reads } from "../calls/reads.ts";
import { digestEveryCountOf } from "../options/digests.ts";
import { SessionSupport } from "../sessions/support.ts";
import { CommandGate } from "../versions/gate.ts";
import { registryOf } from "../versions/registry.ts";
import type { Entries, LoopOptions, Opened } from "./opened.ts";
import { newCommandBuffers, newDiskGuard, newDiskQueue, newLogReader } from "./disk-parts.ts";
import type { Admission } from "../admission/admission.ts";
import type { Proposal } from "../calls/proposal.ts";
import type { BottleneckMonitor } from "../observe/bottleneck.ts";
import { newAdmission, newBottleneckMonitor } from "./admission-parts.ts";
import { newIdleGroup } from "./idle-parts.ts";
import {
  newFastFailover,
  newGracefulShutdown,
  newLeaderMonitor,
  newLeadership,
} from "./leadership-parts.ts";
import { newBackups, newReceiver, newSender, newSnapshotter } from "./snapshot-parts.ts";
import { newBootstrap, newMembers } from "./member-parts.ts";
import { newStateParts, type StateParts, stopStateMachine } from "./state-parts.ts";
import { appliedMachineOf } from "../state/lent-commands.ts";

/**
 * Creates the parts of a replica and connects them, so that each part knows only what it may ask of
 * the others. The loop drives the parts. This file connects the parts that a call passes through,
 * and the files `*-parts.ts` connect the rest.
 */
export class ReplicaParts<Query, Answer> {
  readonly backups: Backups;
  readonly deadlines: Deadlines;
  readonly background: BackgroundTasks;
  /** The encoded records of the entries that have yet to be sent or written. */
  readonly runs: Runs = new Runs();
  readonly events: Events;
  readonly observer: Observer;
  readonly outbox: Outbox;
  readonly probes: ProbeFilter;
  /** Thins out heartbeats. Present only in a group that forms itself. */
  readonly heartbeats: HeartbeatFilter | undefined;
  /** Withholds ticks while the group is idle. Present only on a host. */
  readonly idleGroup: IdleGroup | undefined;
  /** Tells followers of commits at once. Present only if the companion has `awaitsCommits`. */
  readonly commitNotifier: CommitNotifier | undefined;
  readonly leadership: Leadership;
  readonly firstCampaign: FirstCampaign;
  readonly failover: FastFailover;
  readonly leaderMonitor: LeaderMonitor;
  readonly shutdown: GracefulShutdown;
  readonly diskGuard: DiskGuard;
  readonly diskQueue: DiskQueue;
  readonly logReader: LogReader;
  /** Present only if the state machine keeps no commands, and the platform can free buffers. */
  readonly buffers: CommandBuffers | undefined;
  readonly applyQueue: ApplyQueue<Query, Answer>;
  readonly applyBacklog: ApplyBacklog;
  readonly state: StateParts;
  readonly forwarding: Forwarding;
  readonly calls: Calls;
  /**
   * The links to two companions: the user's, and that of the instance in a group that forms itself.
   */
  readonly companions: readonly [CompanionLink<Query, Answer>, CompanionLink<Query, Answer>];
  readonly members: Members;
  readonly bootstrap: Bootstrap;
  readonly membersCalls: MembersCalls;
  readonly gate: CommandGate | undefined;
  readonly admission: Admission<Proposal>;
  readonly bottlenecks: BottleneckMonitor;
  readonly proposals: Proposals;
  readonly reads: Reads<Query, Answer>;
  readonly digests: Digests;
  readonly snapshotter: Snapshotter;
  readonly memory: MemoryGuard;
  readonly sender: SnapshotSender;
  readonly receiver: SnapshotReceiver;
  readonly inbox: Inbox;
  readonly #options: LoopOptions<Query, Answer>;
  readonly #opened: Opened;
  readonly #loop: LoopControl;
  readonly #instrumentation: Instrumentation | undefined;
  readonly #schedule: TickSchedule | undefined;
  readonly #sessionSupport: SessionSupport;
  /**
   * The snapshot from which the state machine was just restored. It is kept until `#onApplied` has
   * told the core.
   */
  #restored: Restorable | undefined;
  /** Whether the last batch of applied entries consisted only of commands. */
  #wereCommands = false;

  constructor(
    options: LoopOptions<Query, Answer>,
    opened: Opened,
    read: Entries,
    loop: LoopControl,
  ) {
    const { clock, network, random, onFunctionError: warn } = options;
    this.#options = options;
    this.#opened = opened;
    this.#loop = loop;
    this.#instrumentation = options.observer && new Instrumentation(options.observer, clock, warn);
    this.#sessionSupport = new SessionSupport(options.stateMachine);
    const announces = options.companion?.awaitsCommits === true;
    this.commitNotifier = announces
      ? new CommitNotifier(opened.node, clock, loop, options.companion?.afterProposers)
      : undefined;
    this.background = new BackgroundTasks(clock);
    this.deadlines = new Deadlines(clock, (work) => loop.resume(work));
    this.events = new Events(clock, (id) => isMember(opened.node.confState, id), warn);
    this.observer = new Observer(options, { node: opened.node, clock, network, parts: this });
    this.heartbeats =
      options.instance && new HeartbeatFilter(opened.node, options.electionTimeoutTicks);
    this.outbox = this.#newOutbox();
    this.probes = new ProbeFilter(opened.node, network, options.electionTimeoutTicks);
    const wiring = { options, opened, loop, parts: this };
    this.forwarding = new Forwarding(network, random);
    this.state = newStateParts(wiring, this.#callsHost());
    this.idleGroup = newIdleGroup(wiring);
    this.#schedule = options.instance ? new IdleTicks(options, opened.node) : this.idleGroup;
    this.leadership = newLeadership(wiring);
    this.firstCampaign = new FirstCampaign(options, opened.node, loop);
    this.failover = newFastFailover(wiring);
    this.leaderMonitor = newLeaderMonitor(wiring);
    this.shutdown = newGracefulShutdown(wiring);
    this.diskGuard = newDiskGuard(wiring);
    this.diskQueue = newDiskQueue(wiring, this.#instrumentation);
    this.logReader = newLogReader(wiring);
    this.buffers = newCommandBuffers(wiring, this.logReader);
    this.backups = newBackups(wiring);
    this.applyQueue = this.#newApplyQueue();
    this.applyBacklog = new ApplyBacklog(opened.node, options.unappliedBytesMax);
    this.calls = new Calls(this.#callsHost());
    this.companions = [
      new CompanionLink(methods.askCompanion, options.companion, this.#callsHost()),
      new CompanionLink(methods.report, options.instance, this.#callsHost()),
    ];
    this.members = newMembers(wiring, read);
    this.bootstrap = newBootstrap(wiring);
    this.membersCalls = membersCallsOf(this.members, this.calls, options.memberTimeoutMs);
    this.#defineMethods();
    this.gate = this.#newGate();
    this.memory = new MemoryGuard(options, opened, this);
    this.admission = newAdmission(wiring);
    this.bottlenecks = newBottleneckMonitor(wiring);
    this.proposals = this.#newProposals();
    this.reads = this.#newReads();
    const interrupt = (task: ExclusiveTask): void => this.interrupt(task);
    const { events, forwarding } = this;
    this.digests = new Digests(options, { node: opened.node, events, forwarding, loop, interrupt });
    this.snapshotter = newSnapshotter(wiring, read);
    this.sender = newSender(wiring);
    this.receiver = newReceiver(wiring);
    this.inbox = newInbox(wiring, this.#schedule);
  }

  /** The number of pending calls of each kind. */
  get pending(): ReplicaStatus["pending"] {
    const { proposals, reads, calls } = this;
    return { proposals: proposals.count, reads: reads.count, calls: calls.count };
  }

  /**
   * Returns an error if the learner `id` must not become a voter, "wait" if that is not known yet,
   * and undefined if it may become one.
   */
  checkVoter(id: NodeId): RaftError | "wait" | undefined {
    return this.gate?.checkVoter(id) ?? this.companions[0].checkVoter(id);
  }

  /** Runs `task` while the state machine applies nothing. */
  interrupt(task: ExclusiveTask): void {
    this.applyQueue.interrupt(task);
    this.#loop.wake();
  }

  /**
   * How many ticks the loop should take at a time. An idle group takes several, so that it wakes
   * less often.
   */
  get stride(): number {
    return this.#schedule?.stride(this.#isCalm) ?? 1;
  }

  /**
   * Tells the parts that count ticks that `count` ticks have passed. Returns how many of them the
   * core should receive.
   */
  onTicks(count: number, lateMs: number): number {
    this.outbox.onTicks();
    this.probes.onTicks(count);
    this.heartbeats?.onTicks(count, this.#isCalm);
    this.diskGuard.onTicks(count);
    this.logReader.onTicks();
    this.background.checkWaits();
    this.memory.onTicks();
    this.state.lag.onTicks(count);
    this.admission.onTicks(count, this.proposals.awaitsAnswer);
    this.bottlenecks.onTicks(lateMs);
    this.gate?.onTicks();
    this.reads.onTicks();
    const unheld = this.#schedule?.onTicks(count) ?? count;
    if (unheld === 0) this.memory.onTicksHeld();
    return unheld;
  }

  /** Tells the parts that a connection to `peer` was made. */
  onConnected(peer: NodeId, incarnation: Uint8Array | undefined): void {
    this.observer.contacts.onConnected(peer);
    this.members.onConnected(peer, incarnation);
    this.heartbeats?.onConnected(peer);
    this.#schedule?.onConnected?.();
    this.events.emit({ kind: "peer-connected", peer });
    if (this.outbox.makeUp(peer, this.#opened.node)) this.#loop.wake();
    if (this.#options.instance !== undefined) this.firstCampaign.leadIfFirst();
    this.firstCampaign.onConnected();
    this.sender.onConnected(peer);
    this.digests.onConnected(peer);
    this.gate?.onConnected(peer);
    this.proposals.retry();
    this.calls.retry();
  }

  /** Tells the core and the parts that the connection to `peer` was lost. */
  onDisconnected(peer: NodeId, reason: string): void {
    this.observer.onDisconnected(peer, reason);
    this.#opened.node.reportUnreachable(peer);
    this.probes.forget(peer);
    this.sender.onDisconnected(peer);
    this.leadership.onDisconnected(peer);
    this.#loop.wake();
    this.proposals.onDisconnected(peer);
    this.calls.onDisconnected(peer);
    this.state.survey.forget(peer);
    for (const companion of this.companions) companion.onDisconnected(peer);
    this.gate?.onDisconnected(peer);
    this.events.emit({ kind: "peer-disconnected", peer, reason });
  }

  /**
   * Settles every call and stops all parts. Calls that cannot have taken effect fail with
   * `untouched`, and the others with `pending`. Resolves when nothing but the log is left running.
   */
  async stop(untouched: RaftError, pending: RaftError): Promise<void> {
    this.proposals.stop(untouched, pending);
    this.reads.stop(untouched);
    this.calls.stop(untouched, pending);
    for (const companion of this.companions) companion.stop(pending, this.#options.onFunctionError);
    this.leadership.stop(pending);
    this.failover.close();
    this.idleGroup?.stop();
    this.commitNotifier?.stop();
    this.deadlines.clear();
    // The parts that wait for their turn at the state machine stop first, so that the apply queue
    // can finish.
    await Promise.all([
      this.bootstrap.stop(),
      this.digests.stop(),
      this.snapshotter.stop(),
      this.backups.stop(),
      this.sender.stop(),
      this.receiver.stop(),
      this.diskGuard.stop(),
      this.diskQueue.stop(),
      this.logReader.stop(),
      stopStateMachine(this.applyQueue, this.#options.clock),
    ]);
  }

  get #isCalm(): boolean {
    return this.#options.instance?.isCalm() === true && this.members.change === undefined;
  }

  #newOutbox(): Outbox {
    const { network, liveness } = this.#options;
    return new Outbox(
      network,
      (peer) => this.#opened.node.reportUnreachable(peer),
      (messages) => {
        this.observer.onSent(messages);
        this.leadership.onSent(messages);
        this.failover.onSent(messages);
      },
      (message) => this.members.isFutile(message),
      new BatchFramer(this.runs, liveness === undefined),
    );
  }

  #newApplyQueue(): ApplyQueue<Query, Answer> {
    const { node } = this.#opened;
    const stateMachine = appliedMachineOf(this.#options);
    const machine = this.#instrumentation?.machine(stateMachine) ?? stateMachine;
    return new ApplyQueue(
      this.backups.guard(this.#sessionSupport.surviving(machine)),
      {
        onEntriesApplied: (entries, results) => {
          this.#wereCommands = !results.includes(undefined);
          if (!this.#wereCommands) this.members.onEntriesApplied(entries);
          this.snapshotter.onEntriesApplied(entries);
          this.logReader.onEntriesApplied(entries);
          this.buffers?.onResults(results);
          // The store takes its promise back when a program patches its `apply`.
          if (stateMachine.keepsCommands !== false) this.buffers?.giveUp();
          this.proposals.onEntriesApplied(entries, results);
          this.digests.onEntriesApplied(entries);
          this.gate?.onApplied(at(entries, entries.length - 1).term);
        },
        onRestored: (from) => {
          this.#restored = from;
        },
        onApplied: (index) => this.#onApplied(index),
        onFailed: (error, work) => this.#loop.fail(machineFailureOf(error, work)),
        pace: this.state.pace,
        resume: (work) => this.#loop.resume(work),
      },
      node.appliedIndex,
      digestEveryCountOf(this.#options),
    );
  }

  /**
   * Tells the core, and then the other parts, that the state machine has applied everything up to
   * `index`.
   */
  #onApplied(index: LogIndex): void {
    const { node } = this.#opened;
    node.applied(index);
    this.logReader.evict();
    const restored = this.#restored;
    this.#restored = undefined;
    if (restored === undefined) this.members.onApplied();
    else this.#onRestored(restored);
    this.receiver.onApplied(index);
    this.snapshotter.onApplied();
    this.memory.measure();
    this.commitNotifier?.onApplied();
    this.gate?.observe();
    // A pump does this once, after all its calls of the state machine.
    if (!this.#loop.isPumping()) this.admission.onApplied();
    // If only commands were applied and the core has no work, no part needs a pump.
    if (restored !== undefined || !this.#wereCommands || node.hasReady) this.#loop.wake();
  }

  #onRestored({ snapshot, members }: Restorable): void {
    const { confState, index } = snapshot;
    this.members.onRestored(restoredMembership(confState, members));
    this.snapshotter.onRestored(snapshot);
    this.digests.onRestored();
    this.gate?.onApplied(snapshot.term);
    this.proposals.onRestored(index);
    this.receiver.onRestored(index);
    this.#instrumentation?.restored(index);
  }

  #callsHost(): CallsDeps {
    const { clock, network, retryMs } = this.#options;
    return {
      node: this.#opened.node,
      clock,
      deadlines: this.deadlines,
      forwarding: this.forwarding,
      retryMs,
      refusal: (options) => this.#loop.refusalOf(options),
      send: (to, chunks) => this.#loop.maySend() && network.send(to, chunks),
      resume: (work) => this.#loop.resume(work),
    };
  }

  #defineMethods(): void {
    this.calls.define(methods.changeMembers, (payload, _, reply, extend) => {
      this.idleGroup?.stir();
      return this.members.perform(payload, reply, extend);
    });
    this.calls.define(methods.transferLeadership, transferMethod(this.leadership));
    this.calls.define(methods.entries, entriesMethod(this.#opened.node, this.logReader), "anyone");
  }

  #newGate(): CommandGate | undefined {
    const { stateMachine, tickMs, callTimeoutMs } = this.#options;
    const registry = registryOf(stateMachine);
    if (registry === undefined) return undefined;
    return new CommandGate(registry, {
      background: this.background,
      tickMs,
      propose: (command, reply) => this.proposals.submit(command, callTimeoutMs, {}, reply, reply),
      onChanged: () => this.proposals.retry(),
      ...this.#callsHost(),
    });
  }

  #newProposals(): Proposals {
    return new Proposals(this.#options, {
      node: this.#opened.node,
      clock: this.#options.clock,
      deadlines: this.deadlines,
      runs: this.runs,
      onBufferDone: this.buffers?.adopt.bind(this.buffers),
      refusalOf: (command) => {
        this.idleGroup?.stir();
        const refusal = this.#sessionSupport.refusalOf(command);
        return refusal && (this.gate?.ownRefusalOf(command) ?? refusal);
      },
      check: (command) => this.gate?.check(command),
      isBootstrapping: () => this.members.isBootstrapping,
      isTransferring: () => this.leadership.isTransferring,
      admission: this.admission,
      unacknowledgedBytes: () => this.observer.unacknowledgedBytes,
      forward: (leader, command, timeoutMs) => this.forwarding.send(leader, command, timeoutMs),
      wake: () => this.#loop.wake(),
      resume: (work) => this.#loop.resume(work),
      monitor: this.#instrumentation?.monitor,
    });
  }

  #newReads(): Reads<Query, Answer> {
    return new Reads(this.#options, {
      node: this.#opened.node,
      clock: this.#options.clock,
      deadlines: this.deadlines,
      applyQueue: this.applyQueue,
      hasTransferred: () => this.leadership.hasTransferred,
      wake: () => this.#loop.wake(),
      resume: (work) => this.#loop.resume(work),
    });
  }
}
