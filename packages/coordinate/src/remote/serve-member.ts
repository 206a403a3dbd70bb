import { none, RaftError } from "@quorate/core";
import { innerOf } from "@quorate/runtime";
import {
  counterMemoryOf,
  encodeStoreSnapshot,
  glanceAt,
  serveOtherThread,
  type StoreMember,
  untilBumped,
} from "@quorate/store";
import type { RunningMember } from "../assembly/store.ts";
import type { Link } from "../link/link.ts";
import {
  type Facts,
  type FactsProtocol,
  type Handle,
  type MemberProtocol,
  type ReplicaProtocol,
  servedOptions,
  writeOptions,
} from "./protocol.ts";
import { StoreServer } from "./serve-store.ts";

/** Serves the calls and questions of a member's own application. Returns a function that gives all facts. */
export function serveCalls(link: Link, running: RunningMember): () => Facts {
  const { member, replica, callTimeoutMs } = running;
  const { machine } = member;
  serveOtherThread(member, (then) => link.whenWindowOpen(then));
  const store = new StoreServer(
    link,
    (who) => (who === undefined ? member : member.as(who)),
    callTimeoutMs,
  );
  const facts: FactsProtocol = {
    storeFacts: () => ({
      status: member.status(),
      revision: member.revision,
      sizeBytes: member.sizeBytes,
    }),
    machineFacts: () => ({
      format: machine.format,
      appliedIndex: machine.appliedIndex,
      isBlank: machine.isBlank,
      keyCount: machine.keyCount,
      objectBytes: machine.objectBytes,
      sizeBytes: machine.sizeBytes,
      memoryBytes: machine.memoryBytes(),
      figures: machine.figures(),
    }),
    replicaStatus: () => replica.status(),
    members: () => replica.members.list(),
    flightRecord: () => replica.flightRecord(),
    watchRevisions: () => store.watchRevisions(),
  };
  link.serve<FactsProtocol>(facts);
  serveState(link, member);
  serveReplica(link, running);
  return () => ({
    storeFacts: facts.storeFacts(),
    machineFacts: facts.machineFacts(),
    replicaStatus: facts.replicaStatus(),
    members: facts.members(),
    // A record is large, and a replica that runs can be asked for it.
    flightRecord: replica.status().state === "running" ? undefined : facts.flightRecord(),
    watchRevisions: facts.watchRevisions(),
  });
}

function serveState(link: Link, member: StoreMember): void {
  const { machine } = member;
  /** The snapshots of views that are being copied. A view that is still awaited has none yet. */
  const views = new Map<Handle, Iterator<Uint8Array, undefined> | undefined>();
  link.serve<MemberProtocol>({
    readAdmin: async ([sent], call) => void (await member.readAdmin(servedOptions(sent, call))),
    glance: ([lease, sent], call) => glanceAt(member, servedOptions(sent, call), lease),
    untilBumped: ([sent], call) => untilBumped(member, servedOptions(sent, call)),
    counterMemory: ([seed]) => counterMemoryOf(member, seed),
    view: async ([handle, sent], call) => {
      views.set(handle, undefined);
      const view = await member.view(servedOptions(sent, call));
      if (views.has(handle)) views.set(handle, encodeStoreSnapshot(view));
    },
    nextChunk: ([handle]) => views.get(handle)?.next().value,
    dropView: ([handle]) => void views.delete(handle),
    machineSnapshot: () => machine.view && [...encodeStoreSnapshot(machine.view)],
    query: ([query]) => machine.query(query),
    digest: () => machine.digest(),
  });
}

function serveReplica(link: Link, { replica, callTimeoutMs }: RunningMember): void {
  const life = innerOf(replica).life;
  const inGroup = (originCount: number): RunningMember["replica"] => {
    if (originCount === (life?.originCount ?? 1)) return replica;
    throw new RaftError("unavailable", "this instance has joined another group meanwhile");
  };
  link.serve<ReplicaProtocol>({
    propose: ([count, command, sent], call) =>
      inGroup(count).propose(command, writeOptions(sent, call, callTimeoutMs)),
    noteOverload: ([refusingMs]) => innerOf(replica).noteOverload?.(refusingMs),
    readKey: ([count, query, sent], call) => {
      const fitsAnyGroup = (sent?.atLeast ?? none) === none;
      return (fitsAnyGroup ? replica : inGroup(count)).read(query, servedOptions(sent, call));
    },
    snapshot: ([count, sent], call) => inGroup(count).snapshot(servedOptions(sent, call)),
    transferLeadership: ([count, to, sent], call) =>
      inGroup(count).transferLeadership(to, servedOptions(sent, call)),
    changeMembers: ([count, wish, sent], call) =>
      inGroup(count).members.change(wish, servedOptions(sent, call)),
    planMembers: ([wish, ifIndex]) =>
      replica.members.plan(wish, ifIndex === undefined ? {} : { ifIndex }),
    forgetLeader: () => replica.forgetLeader(),
  });
}
