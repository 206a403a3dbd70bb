// What an instance adds to the status of its replica, and what it corrects there.
import type { ConfState, NodeId } from "@quorate/core";
import type { Clock, FormingStatus, ReplicaStatus } from "@quorate/runtime";
import type { Member } from "./member.ts";
import type { Policy } from "./rules/policy.ts";

/** Returns the part of a status that says what would happen if a majority were lost now. */
export function arbiterStatusOf<Query, Answer>(
  member: Member<Query, Answer> | undefined,
  { kind, noArbiter, lossWaitMs }: Policy,
): Pick<FormingStatus, "onLoss" | "arbiter" | "continuesAfterMs"> {
  if (kind === "folders") return { onLoss: "continue", arbiter: { kind } };
  const voters = member?.lease.record.named ?? [];
  if (kind === "target" && voters.length > 0) {
    return {
      onLoss: "continue",
      arbiter: { kind, voters },
      continuesAfterMs: Math.ceil(lossWaitMs),
    };
  }
  const reason =
    noArbiter ??
    member?.roster.noArbiter ??
    "no leader has named its voters in the backup target yet";
  return { onLoss: kind === "order" ? "continue" : "stop", arbiter: { kind: "none", reason } };
}

/** Returns the status of the backups, from what the leader has told `member`. */
export function backupStatusOf<Query, Answer>(
  member: Member<Query, Answer> | undefined,
  clock: Clock,
): Pick<FormingStatus, "backup"> {
  const report = member?.roster.backup;
  if (report === undefined) return {};
  const { savedAt, index, failure } = report;
  const ageMs = savedAt === undefined ? undefined : Math.max(0, Math.floor(clock.wall() - savedAt));
  return { backup: { ageMs, index, failure } };
}

/** Returns `status` with `reword` applied to each text that may name a setting. */
export function rewordedStatus(
  status: FormingStatus,
  reword: (text: string) => string,
): FormingStatus {
  const { waitsFor, arbiter, backup } = status;
  return {
    ...status,
    waitsFor: waitsFor && reword(waitsFor),
    ...(arbiter?.kind === "none" && { arbiter: { ...arbiter, reason: reword(arbiter.reason) } }),
    ...(backup?.failure !== undefined && {
      backup: { ...backup, failure: reword(backup.failure) },
    }),
  };
}

type Linked = Pick<ReplicaStatus, "peers" | "links" | "format">;

/** Corrects a status for the fact that learners do not connect to one another, which is not a fault. */
export class Links {
  readonly #clock: Clock;
  readonly #self: NodeId;
  #unwanted: readonly NodeId[] = [];
  /** For each member to which no connection was needed for a while, the time at which that ended. */
  readonly #wantedAt = new Map<NodeId, number>();

  constructor(clock: Clock, self: NodeId) {
    this.#clock = clock;
    this.#self = self;
  }

  onMembers({ voters, learners }: ConfState): void {
    for (const id of this.#unwanted) this.#wantedAt.set(id, this.#clock.now());
    for (const id of this.#wantedAt.keys()) {
      if (!voters.includes(id) && !learners.includes(id)) this.#wantedAt.delete(id);
    }
    this.#unwanted = learners.includes(this.#self) ? learners : [];
  }

  /**
   * Reduces `status` to the peers that this node should be connected to. A peer counts as disconnected only
   * since the connection has been needed.
   */
  of(status: Linked & Pick<ReplicaStatus, "confState">): Linked {
    const { confState, peers, links, format } = status;
    const { learners } = confState;
    const isWanted = ({ id }: { readonly id: NodeId }): boolean =>
      !learners.includes(this.#self) || !learners.includes(id);
    const now = this.#clock.now();
    return {
      format: format && { ...format, waitsFor: format.waitsFor.filter(isWanted) },
      links: links.filter(isWanted),
      peers: peers.filter(isWanted).map((peer) => {
        const wantedMs = now - (this.#wantedAt.get(peer.id) ?? Number.NEGATIVE_INFINITY);
        return peer.connected ? peer : { ...peer, forMs: Math.min(peer.forMs, wantedMs) };
      }),
    };
  }
}
