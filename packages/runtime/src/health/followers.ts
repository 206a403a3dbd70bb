import {
  at,
  type ConfState,
  type LogIndex,
  membersOf,
  type Message,
  type NodeId,
  none,
  type Ticks,
} from "@quorate/core";
import type { Clock } from "../api/ports.ts";
import type { ProcessHealth } from "./process.ts";
import type { CoreView } from "../api/core.ts";

/**
 * An append or a round of reads whose acknowledgement is timed. The number that does not apply is infinite.
 */
interface Timed {
  readonly index: LogIndex;
  readonly round: number;
  readonly sentAt: number;
}

interface Follower {
  silentTicks: Ticks;
  confirmedRound: number;
  /** "due" if the next message that asks for an acknowledgement is to be timed. */
  timed: Timed | "due" | undefined;
}

/**
 * What a leader learns about its followers from the messages that it sends anyway: which are silent, and how
 * long voters take to acknowledge. At most one message to each voter is timed in a tick.
 */
export class FollowerMonitor {
  readonly #node: CoreView;
  readonly #clock: Clock;
  readonly #process: ProcessHealth;
  #followers = new Map<NodeId, Follower>();
  #confState: ConfState | undefined;

  constructor(node: CoreView, clock: Clock, process: ProcessHealth) {
    this.#node = node;
    this.#clock = clock;
    this.#process = process;
  }

  /** For how many ticks `id` has answered nothing. Its own requests do not show that it hears the leader. */
  silentTicks(id: NodeId): Ticks {
    return this.#followers.get(id)?.silentTicks ?? 0;
  }

  onTicks(count: Ticks): void {
    const { confState } = this.#node;
    if (confState !== this.#confState) this.#follow(confState);
    for (const [id, follower] of this.#followers) {
      follower.silentTicks += count;
      if (confState.voters.includes(id)) follower.timed ??= "due";
    }
  }

  onSent(messages: readonly Message[]): void {
    for (let offset = 0; offset < messages.length; offset++) {
      const message = at(messages, offset);
      const follower = this.#followers.get(message.to);
      if (follower?.timed !== "due") continue;
      if (message.kind === "append-entries" && message.entries.length > 0) {
        const index = message.prev.index + message.entries.length;
        follower.timed = { index, round: Infinity, sentAt: this.#clock.now() };
      } else if (message.kind === "heartbeat" && message.readRound > follower.confirmedRound) {
        follower.timed = { index: Infinity, round: message.readRound, sentAt: this.#clock.now() };
      }
    }
  }

  onMessage(message: Message): void {
    if (message.kind === "append-entries-response") {
      this.onAnswer(message.from, message.matchIndex, none);
    } else if (message.kind === "heartbeat-response") {
      this.onAnswer(message.from, none, message.readRound);
    }
  }

  /** `id` has answered something, and has acknowledged the log up to `index` and the reads up to `round`. */
  onAnswer(id: NodeId, index: LogIndex, round: number): void {
    const follower = this.#followers.get(id);
    if (follower === undefined) return;
    follower.silentTicks = 0;
    follower.confirmedRound = Math.max(follower.confirmedRound, round);
    const { timed } = follower;
    if (typeof timed !== "object" || (index < timed.index && round < timed.round)) return;
    const now = this.#clock.now();
    this.#process.acknowledgementsOf(id).add(now - timed.sentAt, now);
    follower.timed = undefined;
  }

  /** The connection to `id` was lost, so the answer that is timed may never come. */
  onDisconnected(id: NodeId): void {
    const follower = this.#followers.get(id);
    if (follower !== undefined) follower.timed = undefined;
  }

  #follow(confState: ConfState): void {
    const before = this.#followers;
    this.#confState = confState;
    this.#followers = new Map();
    for (const id of membersOf(confState)) {
      if (id === this.#node.id) continue;
      this.#followers.set(
        id,
        before.get(id) ?? { silentTicks: 0, confirmedRound: none, timed: undefined },
      );
    }
  }
}
