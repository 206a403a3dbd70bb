import { isMember, type RaftNode } from "@quorate/core";
import type { Reserve, SnapshotStore, Wal } from "@quorate/wal";
import { Runs } from "@quorate/wire";
import type { Clock } from "../api/ports.ts";
import { Events } from "../base/events.ts";
import type { Entries } from "../base/resources.ts";
import { methods } from "../calls/calls.ts";
import { CallComponents } from "../calls/components.ts";
import { PeerCalls } from "../calls/peers.ts";
import { Digests } from "../digests/digests.ts";
import { Backups } from "../disk/backups.ts";
import { LogFileWatch } from "../disk/file-watch.ts";
import { DiskComponents } from "../disk/components.ts";
import { LeadershipComponents } from "../leadership/components.ts";
import { transferMethod } from "../leadership/calls.ts";
import { Bootstrap } from "../members/bootstrap.ts";
import { Members } from "../members/members.ts";
import { NetworkComponents } from "../network/components.ts";
import { Instrumentation } from "../observe/instrumentation.ts";
import type { ReplicaObserver } from "../api/replica-observer.ts";
import type { CalledMachine } from "../state/apply-queue.ts";
import { Observer } from "../observe/observer.ts";
import { RoleMonitor } from "../observe/role-monitor.ts";
import { KeyGuard } from "../sessions/key-guard.ts";
import { SessionSupport } from "../sessions/support.ts";
import { SnapshotComponents } from "../snapshots/components.ts";
import { EntryBorrower } from "../start/borrow-entries.ts";
import { entriesMethod } from "../start/serve-entries.ts";
import { appliedMachineOf } from "../state/lent-commands.ts";
import { StateComponents } from "../state/components.ts";
import { BackgroundTasks } from "../time/background.ts";
import { CommandGate } from "../versions/gate.ts";
import { registryOf } from "../versions/registry.ts";
import { WitnessComponents } from "../witness/components.ts";
import type { ReplicaLoop } from "./loop.ts";
import type { Opened, RunningOptions } from "./opened.ts";

/**
 * Everything that one replica consists of. Each component keeps a reference to this object, and calls other components
 * through it. `ComponentsWith` limits what a component sees.
 *
 * The modules are built in a fixed order. If a module has several components, its `components.ts` puts them together. A
 * helper with several users, or one that a component builds for itself, may declare a small interface instead.
 */
export class Components {
  readonly options: RunningOptions;
  readonly clock: Clock;
  readonly node: RaftNode;
  readonly log: Wal;
  readonly store: SnapshotStore;
  readonly reserve: Reserve;
  /** The encoded records of the entries that have yet to be sent or written. */
  readonly runs: Runs;
  /** The loop's own `components` is hidden, since it would give every component the whole core. */
  readonly loop: Omit<ReplicaLoop, "components">;
  readonly events: Events;
  readonly roleMonitor: RoleMonitor;
  readonly background: BackgroundTasks;

  /** Present only if the options have an `observer`, or one was added. */
  instrumentation: Instrumentation | undefined;
  readonly sessions: SessionSupport;
  readonly keys: KeyGuard;
  readonly backups: Backups;
  /** Present only on a disk on which deleted files can be noticed. */
  readonly fileWatch: LogFileWatch | undefined;
  readonly network: NetworkComponents;
  readonly state: StateComponents;
  readonly peers: PeerCalls;
  readonly snapshots: SnapshotComponents;
  readonly borrower: EntryBorrower;
  readonly disk: DiskComponents;
  readonly calls: CallComponents;
  /** Present only for typed state. */
  readonly gate: CommandGate | undefined;
  readonly members: Members;
  readonly bootstrap: Bootstrap;
  readonly witnesses: WitnessComponents;
  readonly leadership: LeadershipComponents;
  readonly observer: Observer;
  readonly digests: Digests;

  /** Builds the modules in order. The constructor of a module finds only the fields that are set before it. */
  constructor(options: RunningOptions, opened: Opened, read: Entries, loop: ReplicaLoop) {
    const { clock, observer, onFunctionError: warn } = options;
    const { node } = opened;
    this.options = options;
    this.clock = clock;
    this.node = node;
    this.log = opened.log;
    this.store = opened.store;
    this.reserve = opened.reserve;
    this.runs = new Runs();
    this.loop = loop;
    this.events = new Events(clock, (id) => isMember(node.confState, id), warn);
    this.roleMonitor = new RoleMonitor(node);
    this.background = new BackgroundTasks(clock);

    this.instrumentation = observer && new Instrumentation(observer, clock, node.lastIndex, warn);
    this.sessions = new SessionSupport(options.stateMachine);
    this.keys = new KeyGuard(this);
    this.backups = new Backups(this);
    this.fileWatch = opened.finder && new LogFileWatch(this, opened.finder);
    this.network = new NetworkComponents(this);
    const applied = appliedMachineOf(options);
    const measured: CalledMachine<unknown, unknown> = {
      apply: (entries) =>
        this.instrumentation === undefined
          ? applied.apply(entries)
          : this.instrumentation.apply(applied, entries),
      query: (query) => applied.query(query),
      snapshots: applied.snapshots,
    };
    this.state = new StateComponents(this, this.backups.guard(this.sessions.surviving(measured)));
    this.peers = new PeerCalls(this);
    this.snapshots = new SnapshotComponents(this, read);
    this.borrower = new EntryBorrower(this);
    this.disk = new DiskComponents(this);
    this.calls = new CallComponents(this);
    const registry = registryOf(options.stateMachine);
    this.gate = registry && new CommandGate(registry, this);
    this.members = new Members(this, opened.membership, read);
    this.bootstrap = new Bootstrap(this);
    this.witnesses = new WitnessComponents(this);
    this.leadership = new LeadershipComponents(this);
    this.observer = new Observer(this);
    this.digests = new Digests(this);
    this.#defineMethods();
  }

  /** Tells `observer` of all that the replica measures from now on. Until then, it may measure nothing. */
  observe(observer: ReplicaObserver): void {
    const { clock, node, options } = this;
    this.instrumentation ??= new Instrumentation(
      {},
      clock,
      node.lastIndex,
      options.onFunctionError,
    );
    this.instrumentation.add(observer);
    this.calls.proposals.monitor = this.instrumentation.monitor;
  }

  /** Says which components carry out the calls that other members make. */
  #defineMethods(): void {
    const { calls } = this.peers;
    calls.define(methods.changeMembers, (payload, _, reply, extend) =>
      this.members.perform(payload, reply, extend),
    );
    calls.define(methods.transferLeadership, transferMethod(this.leadership.own));
    calls.define(methods.entries, entriesMethod(this.node, this.disk.reader), "anyone");
  }
}
