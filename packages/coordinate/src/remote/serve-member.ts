import { none, RaftError } from "@quorate/core";
import { type AbortSignalLike, lifeOf, type Replica } from "@quorate/runtime";
import {
  encodeStoreSnapshot,
  glanceAt,
  type KvAnswer,
  type KvQuery,
  type StoreMember,
  untilBumped,
} from "@quorate/store";
import type { Link } from "../link/link.ts";
import {
  type AnyOptions,
  type Facts,
  type FactsProtocol,
  type Handle,
  type MemberProtocol,
  type ReplicaProtocol,
  type SentOptions,
  servedOptions,
} from "./protocol.ts";
import { StoreServer } from "./serve-store.ts";

/** Serves the calls and questions of a member's own application. Returns a function that gives all facts. */
export function serveCalls(
  link: Link,
  member: StoreMember,
  replica: Replica<KvQuery, KvAnswer>,
): () => Facts {
  const { machine } = member;
  const store = new StoreServer(link, (who) => (who === undefined ? member : member.as(who)));
  const facts: FactsProtocol = {
    storeFacts: () => ({
      status: member.status(),
      revision: member.revision,
      sizeBytes: member.sizeBytes,
    }),
    machineFacts: () => {
      const { format, appliedIndex, isBlank, keyCount, objectBytes, sizeBytes } = machine;
      const [memoryBytes, figures] = [machine.memoryBytes(), machine.figures()];
      return {
        format,
        appliedIndex,
        isBlank,
        keyCount,
        objectBytes,
        sizeBytes,
        memoryBytes,
        figures,
      };
    },
    replicaStatus: () => replica.status(),
    members: () => replica.members.list(),
    flightRecord: () => replica.flightRecord(),
    watchRevisions: () => store.watchRevisions(),
  };
  link.serve<FactsProtocol>(facts);
  serveState(link, member);
  serveReplica(link, replica);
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
    readAdmin: async ([sent], signal) => void (await member.readAdmin(servedOptions(sent, signal))),
    glance: ([lease, sent], signal) => glanceAt(member, servedOptions(sent, signal), lease),
    untilBumped: ([sent], signal) => untilBumped(member, servedOptions(sent, signal)),
    view: async ([handle, sent], signal) => {
      views.set(handle, undefined);
      const view = await member.view(servedOptions(sent, signal));
      if (views.has(handle)) views.set(handle, encodeStoreSnapshot(view));
    },
    nextChunk: ([handle]) => views.get(handle)?.next().value,
    dropView: ([handle]) => void views.delete(handle),
    machineSnapshot: () => machine.view && [...encodeStoreSnapshot(machine.view)],
    query: ([query]) => machine.query(query),
    digest: () => machine.digest(),
  });
}

function serveReplica(link: Link, replica: Replica<KvQuery, KvAnswer>): void {
  const life = lifeOf(replica);
  const inGroup = (
    originCount: number,
    sent: SentOptions,
    signal: AbortSignalLike | undefined,
  ): AnyOptions => {
    if (originCount === (life?.originCount ?? 1)) return servedOptions(sent, signal);
    throw new RaftError("unavailable", "this instance has joined another group meanwhile");
  };
  link.serve<ReplicaProtocol>({
    propose: ([count, command, sent], signal) =>
      replica.propose(command, inGroup(count, sent, signal)),
    readKey: ([count, query, sent], signal) => {
      const fitsAnyGroup = (sent?.atLeast ?? none) === none;
      return replica.read(
        query,
        fitsAnyGroup ? servedOptions(sent, signal) : inGroup(count, sent, signal),
      );
    },
    snapshot: ([count, , sent], signal) => replica.snapshot(inGroup(count, sent, signal)),
    transferLeadership: ([count, to, sent], signal) =>
      replica.transferLeadership(to, inGroup(count, sent, signal)),
    changeMembers: ([count, wish, sent], signal) =>
      replica.members.change(wish, inGroup(count, sent, signal)),
    planMembers: ([wish, ifIndex]) => replica.members.plan(wish, { ifIndex }),
    forgetLeader: () => replica.forgetLeader(),
  });
}
