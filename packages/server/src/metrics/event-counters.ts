import { type ConfState, isMember as isIn, membersOf, type NodeId } from "@quorate/core";
import type { LeadershipEnd, ReplicaEvent } from "@quorate/runtime";
import { Counter, Histogram } from "./instruments.ts";

/** Stands for the ids of all non-members, which can use any number of them. */
const other = "other";

/**
 * All reasons to stop leading. Each is counted from 0, since Prometheus sees no increase in a value that was
 * not there before.
 */
const ends: Readonly<Record<LeadershipEnd, true>> = {
  "newer-term": true,
  "no-quorum": true,
  removed: true,
  asked: true,
  "disk-stuck": true,
  "event-loop-lag": true,
  "disk-full": true,
  "shutting-down": true,
  transferred: true,
};

/** Counts what happens to a replica. */
export class EventCounters {
  readonly #leaders = new Counter(
    "quorate_leader_changes_total",
    "Changes of the leader that the node knows, including to none.",
  );
  readonly #ended = new Counter(
    "quorate_leaderships_ended_total",
    "Times this node stopped leading, by reason.",
    ["reason"],
  );
  readonly #disconnected = new Counter(
    "quorate_peer_disconnects_total",
    "Lost connections, by member. The label other stands for all non-members.",
    ["peer"],
  );
  readonly #refused = new Counter(
    "quorate_messages_refused_total",
    "Seconds in which a message was refused, by member. The label other stands for all non-members.",
    ["peer"],
  );
  readonly #snapshotSeconds = new Histogram(
    "quorate_snapshot_seconds",
    "Time to take, send, receive and restore snapshots.",
    [0.01, 0.05, 0.1, 0.5, 1, 5, 10, 30, 60, 300, 600, 1800],
    ["what"],
  );
  readonly #members = new Counter("quorate_members_changes_total", "Changes of the members.");
  readonly #full = new Counter("quorate_disk_full_total", "Times the disk became full.");
  readonly instruments: readonly (Counter | Histogram)[] = [
    this.#leaders,
    this.#ended,
    this.#disconnected,
    this.#refused,
    this.#snapshotSeconds,
    this.#members,
    this.#full,
  ];
  /** The members that have a series. */
  readonly #peers = new Set<NodeId>();

  constructor() {
    for (const reason of Object.keys(ends)) this.#ended.of(reason);
    for (const what of ["taken", "sent", "received", "restored"]) this.#snapshotSeconds.of(what);
  }

  /** Gives each peer of the node `id` its series, before anything has happened to that peer. */
  showPeers(id: NodeId, members: ConfState): void {
    const peers = membersOf(members).filter((peer) => peer !== id);
    for (const label of [...peers.map((peer) => this.#labelOf(peer, () => true)), other]) {
      this.#disconnected.of(label);
      this.#refused.of(label);
    }
  }

  /** Counts `event`; `isMember` knows the members of the group. */
  count(event: ReplicaEvent, isMember: (id: NodeId) => boolean): void {
    switch (event.kind) {
      case "role-changed":
        if (event.reason !== undefined) this.#ended.of(event.reason).count++;
        return;
      case "leader-changed":
        this.#leaders.of().count++;
        return;
      case "peer-disconnected":
        this.#disconnected.of(this.#labelOf(event.peer, isMember)).count++;
        return;
      case "message-refused":
        this.#refused.of(this.#labelOf(event.peer, isMember)).count++;
        return;
      case "snapshot-taken":
      case "snapshot-sent":
      case "snapshot-received":
      case "snapshot-restored":
        this.#snapshotSeconds.of(whatOf(event)).observe(event.ms / 1000);
        return;
      case "members-changed":
        this.#members.of().count++;
        this.#forgetOthers(event.confState);
        return;
      case "disk-full":
        this.#full.of().count++;
        break;
      default:
    }
  }

  /** Counts an event of a copy on a host. The catalog's group alone tells of peers and members. */
  countOfCopy(event: ReplicaEvent): void {
    if (event.kind === "members-changed" || event.kind === "peer-disconnected") return;
    this.count(event, () => false);
  }

  #labelOf(peer: NodeId, isMember: (id: NodeId) => boolean): string {
    if (!isMember(peer)) return other;
    this.#peers.add(peer);
    return String(peer);
  }

  /** Ids are never used again, so the series of former members would only pile up. */
  #forgetOthers(members: ConfState): void {
    for (const peer of this.#peers) {
      if (isIn(members, peer)) continue;
      this.#peers.delete(peer);
      this.#disconnected.remove(String(peer));
      this.#refused.remove(String(peer));
    }
  }
}

/** The kind of a snapshot event, without the common prefix. */
function whatOf({ kind }: ReplicaEvent): string {
  return kind.slice("snapshot-".length);
}
