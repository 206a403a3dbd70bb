import { isMember, type RaftNode } from "@quorate/core";
import { encodeMembers, type MemberTable, Runs } from "@quorate/wire";
import type { Entries, ReplicaBase } from "../base/resources.ts";
import type { LoopControl } from "../base/control.ts";
import { Events } from "../base/events.ts";
import { methods } from "../calls/calls.ts";
import { type CallHooks, CallParts } from "../calls/parts.ts";
import { type PeerCallHooks, PeerCalls } from "../calls/peers.ts";
import { Digests } from "../digests/digests.ts";
import type { Backups } from "../disk/backups.ts";
import { type DiskHooks, DiskParts, newBackups } from "../disk/parts.ts";
import { causeOfWaiting } from "../explain/overload.ts";
import { type LeadershipHooks, LeadershipParts } from "../leadership/parts.ts";
import { type MemberParts, newMemberParts } from "../members/parts.ts";
import { type NetworkHooks, NetworkParts } from "../network/parts.ts";
import { Instrumentation } from "../observe/instrumentation.ts";
import type { Observer } from "../observe/observer.ts";
import { newObserver } from "../observe/parts.ts";
import { isSameAttempt } from "../sessions/command.ts";
import { SessionSupport } from "../sessions/support.ts";
import { type SnapshotHooks, SnapshotParts } from "../snapshots/parts.ts";
import { entriesMethod } from "../start/serve-entries.ts";
import { appliedMachineOf } from "../state/lent-commands.ts";
import { type ApplyListener, type StateHooks, StateParts } from "../state/parts.ts";
import { BackgroundTasks } from "../time/background.ts";
import type { CommandGate } from "../versions/gate.ts";
import { newGate } from "../versions/parts.ts";
import { WitnessParts } from "../witness/parts.ts";
import type { LoopOptions, Opened } from "./opened.ts";

/** What the rooms have built for one replica. */
export interface Rooms extends MemberParts {
  readonly base: ReplicaBase<RaftNode>;
  readonly instrumentation: Instrumentation | undefined;
  readonly backups: Backups;
  readonly network: NetworkParts;
  readonly state: StateParts;
  readonly peers: PeerCalls;
  readonly snapshots: SnapshotParts;
  readonly disk: DiskParts;
  readonly calls: CallParts;
  readonly gate: CommandGate | undefined;
  readonly witnesses: WitnessParts;
  readonly leadership: LeadershipParts;
  readonly observer: Observer;
  readonly digests: Digests;
}

/**
 * Builds the rooms of a replica. Each gets the finished rooms that it uses. What it needs of later rooms
 * comes as hooks. While it is being built, it must call neither those nor `loop`.
 */
export function assembleRooms(
  options: LoopOptions,
  opened: Opened,
  read: Entries,
  loop: LoopControl & ApplyListener,
): Rooms {
  const { clock, hostHealth, onFunctionError: warn } = options;
  const base = newBase(options, opened, loop);
  const instrumentation = options.observer && new Instrumentation(options.observer, clock, warn);
  const sessions = new SessionSupport(options.stateMachine);
  const hooks = hooksInto((): Rooms => rooms, sessions);

  const backups = newBackups(base, hooks.backups);
  const network = new NetworkParts(base, hooks.network);
  const applied = appliedMachineOf(options);
  const machine = backups.guard(sessions.surviving(instrumentation?.machine(applied) ?? applied));
  const state = new StateParts(base, machine, { ...loop, ...hooks.state });
  const peers = new PeerCalls(base, state, hooks.peers);
  const snapshots = new SnapshotParts(base, { network, state }, hooks.snapshots, read);
  const disk = new DiskParts(
    base,
    { network, state, snapshots },
    { instrumentation, ...hooks.disk },
  );
  const monitor = instrumentation?.monitor;
  const calls = new CallParts(base, { state, peers, snapshots, disk }, { monitor, ...hooks.calls });
  const gate = newGate(base, { peers, calls }, hooks.witnesses);
  const { members, bootstrap } = newMemberParts(
    base,
    { network, snapshots, peers, calls, gate },
    opened.membership,
    read,
    hooks.witnesses,
  );
  const working = { network, state, snapshots, disk, peers, calls, members };
  const witnesses = new WitnessParts(base, working);
  const leadership = new LeadershipParts(base, working, {
    hostHealth,
    prober: opened.network,
    ...hooks.leadership,
  });
  const observer = newObserver(base, { leadership, ...working });
  const { node, events } = base;
  const { requests } = peers.deps;
  const digests = new Digests(options, {
    node,
    events,
    requests,
    loop,
    isWitness: (id) => members.isWitness(id),
    interrupt: state.interrupt,
  });
  peers.calls.define(methods.entries, entriesMethod(node, disk.reader), "anyone");

  const rooms = {
    base,
    instrumentation,
    backups,
    gate,
    bootstrap,
    witnesses,
    leadership,
    observer,
    digests,
    ...working,
  };
  return rooms;
}

function newBase(
  options: LoopOptions,
  { node, log, store, reserve }: Opened,
  loop: LoopControl,
): ReplicaBase<RaftNode> {
  const { clock, onFunctionError } = options;
  const events = new Events(clock, (id) => isMember(node.confState, id), onFunctionError);
  const background = new BackgroundTasks(clock);
  return { options, node, log, store, reserve, runs: new Runs(), loop, events, background };
}

interface Hooks {
  readonly backups: Parameters<typeof newBackups>[1];
  readonly network: NetworkHooks;
  readonly state: Pick<StateHooks, "onTimed">;
  readonly peers: PeerCallHooks;
  readonly snapshots: SnapshotHooks;
  readonly disk: Pick<DiskHooks, "timed">;
  readonly calls: CallHooks;
  readonly witnesses: () => WitnessParts;
  readonly leadership: Pick<LeadershipHooks, "applyOverloadedMs">;
}

/** Returns the hooks through which rooms call later ones. `rooms` throws until all rooms are built. */
function hooksInto(rooms: () => Rooms, sessions: SessionSupport): Hooks {
  const table = (): MemberTable => rooms().members.membership.table;
  const witnesses = (): WitnessParts => rooms().witnesses;
  return {
    witnesses,
    backups: {
      members: () => encodeMembers(table()),
      interrupt: (task) => rooms().state.interrupt(task),
      read: (query, call) => {
        const { base, calls } = rooms();
        return calls.reads.submit(query, call, call.timeoutMs ?? base.options.callTimeoutMs);
      },
      takeSnapshot: () => rooms().snapshots.snapshotter.take(),
    },
    network: {
      onSent: (messages) => {
        rooms().observer.onSent(messages);
        rooms().leadership.onSent(messages);
      },
      isFutile: (message) =>
        rooms().members.isFutile(message) || witnesses().own?.withholds(message) === true,
    },
    state: { onTimed: (ms, now) => rooms().leadership.own.health.onApplied(ms, now) },
    peers: {
      proposalCount: () => rooms().calls.proposals.count,
      lateMs: () => rooms().observer.bottlenecks.lateMs,
      listener: () => rooms().leadership.own,
    },
    snapshots: {
      table,
      witnesses,
      isDiskRoomy: () => rooms().disk.guard.isRoomy,
      onProgress: () => rooms().disk.guard.onSnapshotProgress(),
    },
    disk: { timed: (write) => rooms().leadership.own.health.disk.during(write) },
    calls: {
      refusalOf: (command) => {
        // Every new command passes here, and needs ticks even if it is refused.
        rooms().base.loop.stir();
        const refusal = sessions.refusalOf(command);
        return refusal && (rooms().gate?.ownRefusalOf(command) ?? refusal);
      },
      check: (command) =>
        rooms().gate?.check(command) ?? witnesses().keeper?.checkCommand(command.length),
      isSameAttempt,
      isPreparing: () =>
        rooms().members.isBootstrapping || witnesses().keeper?.holdsCommands === true,
      isTransferring: () => rooms().leadership.own.isTransferring,
      hasTransferred: () => rooms().leadership.own.hasTransferred,
      unacknowledgedBytes: () => rooms().observer.unacknowledgedBytes,
      cause: () => causeOfWaiting(rooms().observer.bottlenecks.bottleneck),
    },
    leadership: { applyOverloadedMs: () => rooms().observer.bottlenecks.applyOverloadedMs },
  };
}
