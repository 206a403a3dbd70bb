import { membersOf, type NodeId } from "@quorate/core";
import { type ReplicaStatus, usualSilenceMs } from "@quorate/runtime";
import type { Report } from "./messages.ts";
import type { SeenMember } from "./rules/voters.ts";

interface Watched {
  /** The time from which the member's silence counts. */
  watchedSince: number;
  healthySince: number | undefined;
  report: (Report & { readonly at: number }) | undefined;
}

/** What `Health` asks of the leader's replica and network. */
export interface HealthDeps {
  /** Whether the learner `id` would be refused as a voter, since it could not apply the log. */
  isUnfit(id: NodeId): boolean;
  /** Whether the address of the member `id` refuses connections, or belongs to somebody else. */
  hasEnded(id: NodeId): boolean;
}

/** Tracks the health of the members, as far as one leader has observed it in one term. */
export class Health {
  readonly #watched = new Map<NodeId, Watched>();
  readonly #deps: HealthDeps;

  constructor(deps: HealthDeps) {
    this.#deps = deps;
  }

  onReport(report: Report, now: number): void {
    this.#of(report.id, now).report = { at: now, ...report };
  }

  /** Whether the member `id` has sent a report to this leader. */
  hasReported(id: NodeId): boolean {
    return this.#watched.get(id)?.report !== undefined;
  }

  /**
   * Counts all silence from `now`. Call this after a pause of the leader, in which it could receive
   * nothing.
   */
  restart(now: number): void {
    for (const watched of this.#watched.values()) watched.watchedSince = now;
  }

  /** Returns the health of all members at `now`, according to the leader's `status` and their reports. */
  observe(status: ReplicaStatus, now: number): SeenMember[] {
    const ids = membersOf(status.confState);
    for (const id of this.#watched.keys()) if (!ids.includes(id)) this.#watched.delete(id);
    return ids.map((id) => this.#seen(id, status, now));
  }

  #seen(id: NodeId, status: ReplicaStatus, now: number): SeenMember {
    const watched = this.#of(id, now);
    const { report } = watched;
    const isLeader = id === status.id;
    const isVoter = status.voters.includes(id);
    const contact = status.peers.find((peer) => peer.id === id);
    const isConnected = isLeader || contact?.connected === true;
    const quietMs = isLeader ? 0 : (contact?.heardAgoMs ?? Number.POSITIVE_INFINITY);
    const stalledMs = contact?.stalledMs ?? 0;
    const isResponsive =
      isConnected && quietMs < status.electionTimeoutMs + usualSilenceMs(status, id);
    const isFed = status.progress.find((peer) => peer.id === id)?.kind === "replicate";
    const isStalled = stalledMs >= status.electionTimeoutMs;
    const keepsUp =
      isResponsive && (isLeader || (isFed && !isStalled)) && report?.isCaughtUp === true;
    const isHealthy = keepsUp && (isVoter || !this.#deps.isUnfit(id));
    watched.healthySince = isHealthy ? (watched.healthySince ?? now) : undefined;
    return {
      id,
      isVoter,
      isLeader,
      zone: report?.zone ?? "",
      host: report?.host ?? "",
      name: report?.name,
      ageMs: report === undefined ? 0 : report.ageMs + now - report.at,
      isConnected,
      hasEnded: !isConnected && this.#deps.hasEnded(id),
      isResponsive,
      isStalled,
      hasReported: report !== undefined,
      // A voter that answers but stores nothing counts as silent. A learner may be receiving a snapshot.
      silentMs: Math.min(now - watched.watchedSince, Math.max(quietMs, isVoter ? stalledMs : 0)),
      healthyMs: watched.healthySince === undefined ? undefined : now - watched.healthySince,
      isLeaving: report?.isLeaving ?? false,
      awaitsReplacement: report?.awaitsReplacement === true,
      address: report?.address,
      policy: report?.policy,
      targetSetting: report?.targetSetting,
      lasts: report?.lasts ?? false,
    };
  }

  #of(id: NodeId, now: number): Watched {
    return this.#watched.getOrInsertComputed(id, () => ({
      watchedSince: now,
      healthySince: undefined,
      report: undefined,
    }));
  }
}
