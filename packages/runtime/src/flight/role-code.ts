import {
  Inflights,
  type Leader,
  type NodeId,
  type Peer,
  type Progress,
  type Role,
  unreachable,
} from "@quorate/core";
import type { FlightReader } from "./reader.ts";
import type { FlightWriter } from "./writer.ts";

const roles: readonly Role["kind"][] = ["follower", "pre-candidate", "candidate", "leader"];
const progresses: readonly Progress["kind"][] = ["probe", "replicate", "snapshot"];

/** What is known of a peer: whether it was recently active, and whether an older snapshot was sent. */
const knowledge = [
  { recentlyActive: false, isOlderSnapshotSent: false },
  { recentlyActive: true, isOlderSnapshotSent: false },
  { recentlyActive: false, isOlderSnapshotSent: true },
  { recentlyActive: true, isOlderSnapshotSent: true },
] as const;

/** Writes a role with all its data. */
export function writeRole(stream: FlightWriter, role: Role): void {
  stream.number(roles.indexOf(role.kind));
  switch (role.kind) {
    case "follower":
      stream.number(role.leader);
      writeMap(stream, role.reads);
      break;
    case "pre-candidate":
    case "candidate":
      stream.number(role.votes.size);
      for (const [id, granted] of role.votes) {
        stream.number(id);
        stream.flag(granted);
      }
      break;
    case "leader":
      writeLeader(stream, role);
      break;
    default:
      unreachable(role);
  }
}

/** Reads a role, for a node with these limits. Throws `malformed`. */
export function readRole(stream: FlightReader, limits: Inflights["limits"]): Role {
  const kind = stream.choice(roles);
  switch (kind) {
    case "follower":
      return { kind, leader: stream.number(), reads: readMap(stream) };
    case "pre-candidate":
    case "candidate":
      return { kind, votes: new Map(stream.list(() => [stream.number(), stream.flag()] as const)) };
    case "leader":
      return readLeader(stream, limits);
    default:
      return unreachable(kind);
  }
}

function writeLeader(stream: FlightWriter, leader: Leader): void {
  stream.number(leader.peers.size);
  for (const [id, peer] of leader.peers) writePeer(stream, id, peer);
  stream.number(leader.uncommittedBytes);
  stream.number(leader.readRounds.length);
  for (const { round, index, requests } of leader.readRounds) {
    stream.number(round);
    stream.number(index);
    stream.number(requests.length);
    for (const { from, readId } of requests) {
      stream.number(from);
      stream.number(readId);
    }
  }
  stream.number(leader.readRound);
  stream.number(leader.offeredRound);
  stream.number(leader.pendingReadCount);
  stream.number(leader.pendingConfIndex);
  stream.flag(leader.transfer !== undefined);
  if (leader.transfer !== undefined) {
    stream.number(leader.transfer.to);
    stream.number(leader.transfer.elapsedTicks);
  }
  stream.flag(leader.transferBegun);
  stream.flag(leader.retirement !== undefined);
  if (leader.retirement !== undefined) {
    stream.number(leader.retirement.index);
    writeMap(stream, leader.retirement.toldRounds);
  }
}

function readLeader(stream: FlightReader, limits: Inflights["limits"]): Leader {
  return {
    kind: "leader",
    peers: new Map(stream.list(() => readPeer(stream, limits))),
    uncommittedBytes: stream.number(),
    readRounds: stream.list(() => ({
      round: stream.number(),
      index: stream.number(),
      requests: stream.list(() => ({ from: stream.number(), readId: stream.number() })),
    })),
    readRound: stream.number(),
    offeredRound: stream.number(),
    pendingReadCount: stream.number(),
    pendingConfIndex: stream.number(),
    transfer: stream.flag() ? { to: stream.number(), elapsedTicks: stream.number() } : undefined,
    transferBegun: stream.flag(),
    retirement: stream.flag() ? { index: stream.number(), toldRounds: readMap(stream) } : undefined,
  };
}

function writePeer(stream: FlightWriter, id: NodeId, peer: Peer): void {
  const { progress } = peer;
  stream.number(id);
  stream.number((peer.recentlyActive ? 1 : 0) + (peer.isOlderSnapshotSent ? 2 : 0));
  stream.number(peer.confirmedRound);
  stream.number(progresses.indexOf(progress.kind));
  stream.number(progress.matchIndex);
  stream.number(progress.nextIndex);
  switch (progress.kind) {
    case "probe":
      stream.flag(progress.awaiting);
      break;
    case "replicate": {
      const { window } = progress.inflights;
      stream.flag(progress.nudge);
      stream.number(window.length);
      for (const { lastIndex, bytes } of window) {
        stream.number(lastIndex);
        stream.number(bytes);
      }
      break;
    }
    case "snapshot":
      stream.number(progress.pendingIndex);
      break;
    default:
      unreachable(progress);
  }
}

function readPeer(stream: FlightReader, limits: Inflights["limits"]): readonly [NodeId, Peer] {
  const id = stream.number();
  const known = stream.choice(knowledge);
  const confirmedRound = stream.number();
  const progress = readProgress(stream, limits);
  return [id, { ...known, progress, confirmedRound }];
}

function readProgress(stream: FlightReader, limits: Inflights["limits"]): Progress {
  const kind = stream.choice(progresses);
  const tracked = { matchIndex: stream.number(), nextIndex: stream.number() };
  switch (kind) {
    case "probe":
      return { kind, ...tracked, awaiting: stream.flag() };
    case "replicate": {
      const nudge = stream.flag();
      const window = stream.list(() => ({ lastIndex: stream.number(), bytes: stream.number() }));
      return { kind, ...tracked, nudge, inflights: Inflights.holding(limits, window) };
    }
    case "snapshot":
      return { kind, ...tracked, pendingIndex: stream.number() };
    default:
      return unreachable(kind);
  }
}

/** Writes a map from numbers to numbers. */
export function writeMap(stream: FlightWriter, numbers: ReadonlyMap<number, number>): void {
  stream.number(numbers.size);
  for (const [key, value] of numbers) {
    stream.number(key);
    stream.number(value);
  }
}

/** Reads what `writeMap` has written. */
export function readMap(stream: FlightReader): Map<number, number> {
  return new Map(stream.list(() => [stream.number(), stream.number()] as const));
}
