import { isJoint, type LogIndex, quorum } from "@quorate/core";
import type { ReplicaStatus } from "@quorate/runtime";

/** A running member, as the platform sees it at one moment. */
export interface MemberState {
  readonly name: string;
  readonly status: Pick<
    ReplicaStatus,
    "id" | "role" | "term" | "leader" | "confState" | "confIndex" | "commitIndex" | "appliedIndex"
  >;
  /** On which side of a partition the member is. */
  readonly isApart: boolean;
  /** False while somebody has set the time of day on its machine wrong. */
  readonly hasRightTime: boolean;
  /** Whether the member's event loop stands still. */
  readonly isBlocked: boolean;
  /** False while the member is blocked, shuts down or holds back all answers, or its disk may be stuck. */
  readonly isWorking: boolean;
}

/** A leader that a majority of working voters follows. */
export interface WorkingLeader {
  /** Since when the leader has had one and the same majority. */
  readonly sinceMs: number;
  /**
   * Since when the group knows of all renewals of leases. They are kept in memory, so either the leader has
   * answered them itself, or it and a majority of the same voters have been up to date ever since.
   */
  readonly remembersFromMs: number;
}

/**
 * How long a leader waits for the answer to a question. Unlike TCP, the simulated network can lose one in a
 * short partition and keep the connection.
 */
const questionTimeoutMs = 5000;

/** Finds out whether a group has a leader that can end keys and leases, also during a partition. */
export class LeadershipTracker {
  /** Since when each member has followed the present leader. */
  #followsFromMs = new Map<string, number>();
  /** Since when each member has been working without falling behind. */
  #currentFromMs = new Map<string, number>();
  #commitIndex: LogIndex = 0;
  #term = { number: 0, fromMs: 0, cutOffMs: -Infinity };
  #configuration = { index: 0, fromMs: 0 };

  /** Call this about ten times a second, with all running members of the group. */
  review(members: readonly MemberState[], nowMs: number): WorkingLeader | undefined {
    const current = members.filter(
      ({ status, isWorking }) => isWorking && status.appliedIndex >= this.#commitIndex,
    );
    this.#currentFromMs = continued(this.#currentFromMs, current, nowMs);
    for (const { status } of members) {
      this.#commitIndex = Math.max(this.#commitIndex, status.commitIndex);
    }
    const [leader] = members
      .filter(({ status, isWorking }) => status.role === "leader" && isWorking)
      .sort((a, b) => b.status.term - a.status.term);
    if (leader?.status.term !== this.#term.number) this.#followsFromMs.clear();
    if (leader === undefined) return undefined;
    const { term, confState, confIndex } = leader.status;
    if (term !== this.#term.number) {
      this.#term = { number: term, fromMs: nowMs, cutOffMs: -Infinity };
    }
    if (confIndex !== this.#configuration.index) {
      this.#configuration = { index: confIndex, fromMs: nowMs };
    }
    const followers = isJoint(confState) ? [] : current.filter((one) => follows(one, leader));
    this.#followsFromMs = continued(this.#followsFromMs, followers, nowMs);
    const countMin = quorum(confState.voters.length);
    const ofMajority = (fromMs: ReadonlyMap<string, number>): number => {
      const times = followers.map(({ name }) => fromMs.get(name) ?? nowMs).sort((a, b) => a - b);
      const timeMs = times[countMin - 1] ?? Infinity;
      return Math.max(timeMs, fromMs.get(leader.name) ?? Infinity, this.#configuration.fromMs);
    };
    const sinceMs = ofMajority(this.#followsFromMs);
    const isSplit = members.some(({ isApart }) => isApart !== leader.isApart);
    if (isSplit && followers.length < countMin) this.#term.cutOffMs = nowMs;
    if (sinceMs === Infinity) return undefined;
    const remembersFromMs = Math.min(this.#term.fromMs, ofMajority(this.#currentFromMs));
    return { sinceMs: Math.max(sinceMs, this.#term.cutOffMs + questionTimeoutMs), remembersFromMs };
  }
}

/** Whether a member is a working voter that reaches and follows `leader`, or is that leader itself. */
export function follows({ status, isApart, isWorking }: MemberState, leader: MemberState): boolean {
  const { id, term, confState } = leader.status;
  const isLed = status.leader === id && status.term === term;
  return isLed && isWorking && isApart === leader.isApart && confState.voters.includes(status.id);
}

/** The times of `members` in `fromMs`, and `nowMs` for those that it lacks. */
function continued(
  fromMs: ReadonlyMap<string, number>,
  members: readonly MemberState[],
  nowMs: number,
): Map<string, number> {
  return new Map(members.map(({ name }) => [name, fromMs.get(name) ?? nowMs]));
}
