import { isJoint, type LogIndex, type NodeId, none, type Status, type Ticks } from "@quorate/core";

/**
 * For how many election timeouts a leader leads, and waits after an attempt, before it transfers its
 * leadership.
 */
const delayTimeouts = 10;

/** The maximum factor by which that time is extended. */
const backoffMax = 64;

/** What is known about the members, apart from the core's status. */
export interface Preferences {
  /** The priority of a member for becoming leader; 0 if it is unknown. */
  priorityOf(id: NodeId): number;
  /** Whether a member is connected. */
  isConnected(id: NodeId): boolean;
  /** Whether this leader is making a membership change, which the next leader would not continue. */
  isChangingMembers(): boolean;
}

/**
 * Decides when a leader transfers its leadership to a voter with a higher priority. This must never cost the
 * group a working leader: the other voter must be connected and active, and must already have everything
 * that was committed a tick ago, so that it can take over at once. It must not cost much time, either: a
 * leader first leads for ten election timeouts, and waits for twenty after an attempt before it makes
 * another. Each attempt doubles that, up to 640, until there has been none for twice that long. So preferred
 * members that do not stay do little harm.
 */
export class LeadershipPriority {
  readonly #delayTicks: Ticks;
  readonly #preferences: Preferences;
  #isLeader = false;
  #leadsTicks: Ticks = 0;
  /** Ticks since the last attempt. */
  #restTicks: Ticks = Number.POSITIVE_INFINITY;
  /** The factor by which to extend the time until the next attempt. */
  #backoff = 1;
  /** What was committed at the last check, if that was a tick ago. */
  #commitIndex: LogIndex = Number.POSITIVE_INFINITY;

  constructor(electionTimeoutTicks: Ticks, preferences: Preferences) {
    this.#delayTicks = delayTimeouts * electionTimeoutTicks;
    this.#preferences = preferences;
  }

  /** `count` ticks have passed, in which this node was the leader or not. */
  onTicks(count: Ticks, isLeader: boolean): void {
    this.#leadsTicks = isLeader && this.#isLeader ? this.#leadsTicks + count : 0;
    this.#isLeader = isLeader;
    this.#restTicks += count;
    if (this.#restTicks > 2 * backoffMax * this.#delayTicks) this.#backoff = 1;
    if (!this.isDue) this.#commitIndex = Number.POSITIVE_INFINITY;
  }

  /** Whether it is time to look for another leader. */
  get isDue(): boolean {
    const waitTicks = this.#backoff * this.#delayTicks;
    return this.#leadsTicks >= this.#delayTicks && this.#restTicks >= waitTicks;
  }

  /**
   * The node to which the leader with this status should transfer its leadership, or `none`. Call this every
   * tick when due.
   */
  choose(status: Status): NodeId {
    const knownIndex = this.#commitIndex;
    this.#commitIndex = status.commitIndex;
    if (isJoint(status.confState) || this.#preferences.isChangingMembers()) return none;
    let best: NodeId = none;
    let most = this.#preferences.priorityOf(status.id);
    for (const { id, isVoter, kind, matchIndex, recentlyActive } of status.progress) {
      const isReady = isVoter && kind === "replicate" && recentlyActive && matchIndex >= knownIndex;
      if (!isReady || !this.#preferences.isConnected(id)) continue;
      const priority = this.#preferences.priorityOf(id);
      if (priority <= most) continue;
      best = id;
      most = priority;
    }
    return best;
  }

  /** An attempt was made, whatever its outcome. */
  onAttempt(): void {
    this.#restTicks = 0;
    this.#commitIndex = Number.POSITIVE_INFINITY;
    this.#backoff = Math.min(backoffMax, 2 * this.#backoff);
  }
}
