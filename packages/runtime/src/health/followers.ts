// Passive monitoring of a leader's followers: it sends nothing, and only watches the appends and heartbeats
// that Raft sends anyway. It finds out three things:
//
// - For how long each member has been silent.
// - How long each voter takes to acknowledge. As in TCP's classic sampling of the round-trip time, only one
//   message to a voter is timed at once. A long time makes the leader start a health probe (`schedule.ts`).
// - Whether a voter falls behind because its link has too little bandwidth. A link is *full* while frames queue
//   for it, and the voter's *backlog* is the bytes that the leader has appended but that have yet to leave.
//
// The results only inform the choice of a leader. Replication does not depend on them.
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
import type { ComponentsWith } from "../base/components.ts";
import { smallFrameBytesMax } from "../network/overtaking.ts";
import { type ProcessHealth, unreachableAfterMsOf } from "./process.ts";

/** A voter falls behind if its backlog has grown in so many `Span`s in a row. A burst fills only one. */
const growthCountMin = 2;

type UsedComponents = ComponentsWith<"snapshots" | "calls">;

/**
 * An append or a round of reads whose acknowledgement is timed. The number that does not apply is infinite.
 */
interface Timed {
  readonly index: LogIndex;
  readonly round: number;
  readonly sentAt: number;
}

/**
 * An interval of `unreachableAfterMsOf` (3 s by default), in which the leader compares what it appends with what a full
 * link carries.
 */
interface Span {
  ticks: Ticks;
  /** The sum of the appended and the queued bytes at which the backlog would be as large as at the start. */
  evenBytes: number;
  /** In how many spans before this one the backlog has grown without a break. */
  readonly growthCount: number;
  /** The bytes that had been appended at the start of this span, and the log's throughput in the span before. */
  readonly appendedBytes: number;
  readonly earlierBytesPerMs: number;
}

interface Follower {
  silentTicks: Ticks;
  confirmedRound: number;
  /** "due" if the next message that asks for an acknowledgement is to be timed. */
  timed: Timed | "due" | undefined;
  /** Present while entries wait for its link. */
  span: Span | undefined;
}

/** Watches the followers for one term of a leader. At most one message to each voter is timed in a tick. */
export class FollowerMonitor {
  readonly #components: UsedComponents;
  readonly #process: ProcessHealth;
  #followers = new Map<NodeId, Follower>();
  #confState: ConfState | undefined;

  constructor(components: UsedComponents, process: ProcessHealth) {
    this.#components = components;
    this.#process = process;
  }

  /** For how many ticks `id` has answered nothing. Its own requests do not show that it hears the leader. */
  silentTicks(id: NodeId): Ticks {
    return this.#followers.get(id)?.silentTicks ?? 0;
  }

  /**
   * Whether the link to the voter `id` stays full, and carries less than the log grows. A voter that catches
   * up fills its link too, but its backlog shrinks.
   */
  isFallingBehind(id: NodeId): boolean {
    return (this.#followers.get(id)?.span?.growthCount ?? 0) >= growthCountMin;
  }

  /** The rate at which the log has lately grown while the link to `id` was full, or 0. */
  neededBytesPerMs(id: NodeId): number {
    return this.#followers.get(id)?.span?.earlierBytesPerMs ?? 0;
  }

  onTicks(count: Ticks): void {
    const { confState } = this.#components.node;
    if (confState !== this.#confState) this.#follow(confState);
    for (const [id, follower] of this.#followers) {
      follower.silentTicks += count;
      const isVoter = confState.voters.includes(id);
      if (isVoter) follower.timed ??= "due";
      follower.span =
        isVoter && this.#isFull(id) ? this.#spanAfter(count, id, follower) : undefined;
    }
  }

  onSent(messages: readonly Message[]): void {
    const { clock } = this.#components;
    for (let offset = 0; offset < messages.length; offset++) {
      const message = at(messages, offset);
      const follower = this.#followers.get(message.to);
      if (follower?.span !== undefined && message.kind === "append-entries") {
        for (const { data } of message.entries) follower.span.evenBytes += data.length;
      }
      if (follower?.timed !== "due") continue;
      if (message.kind === "append-entries" && message.entries.length > 0) {
        const index = message.prev.index + message.entries.length;
        follower.timed = { index, round: Infinity, sentAt: clock.now() };
      } else if (message.kind === "heartbeat" && message.readRound > follower.confirmedRound) {
        follower.timed = { index: Infinity, round: message.readRound, sentAt: clock.now() };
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
    const now = this.#components.clock.now();
    this.#process.acknowledgementsOf(id).add(now - timed.sentAt, now);
    follower.timed = undefined;
  }

  /** The connection to `id` was lost, so the answer that is timed may never come. */
  onDisconnected(id: NodeId): void {
    const follower = this.#followers.get(id);
    if (follower !== undefined) follower.timed = undefined;
  }

  /**
   * Whether entries wait for the link to `id`, although it answers. Never true on a host (a process that runs
   * many groups), since all its groups share each link.
   */
  #isFull(id: NodeId): boolean {
    const { options, snapshots } = this.#components;
    return (
      options.hostHealth === undefined &&
      options.network.queuedBytes(id) > smallFrameBytesMax &&
      this.silentTicks(id) * options.tickMs < unreachableAfterMsOf(options) &&
      !snapshots.sender.sending.some(({ peer }) => peer === id)
    );
  }

  /** The span of the voter `id` after `count` more ticks with a full link. */
  #spanAfter(count: Ticks, id: NodeId, { span }: Follower): Span {
    const { options, calls } = this.#components;
    const { appendedBytes } = calls.proposals;
    const evenBytes = appendedBytes + options.network.queuedBytes(id);
    const next = { ticks: 0, evenBytes, appendedBytes, growthCount: 0, earlierBytesPerMs: 0 };
    if (span === undefined) return next;
    span.ticks += count;
    if (span.ticks * options.tickMs < unreachableAfterMsOf(options)) return span;
    const hasGrown = evenBytes - span.evenBytes > smallFrameBytesMax;
    const earlierBytesPerMs = (appendedBytes - span.appendedBytes) / (span.ticks * options.tickMs);
    return { ...next, earlierBytesPerMs, growthCount: hasGrown ? span.growthCount + 1 : 0 };
  }

  #follow(confState: ConfState): void {
    const before = this.#followers;
    this.#confState = confState;
    this.#followers = new Map();
    for (const id of membersOf(confState)) {
      if (id === this.#components.node.id) continue;
      this.#followers.set(
        id,
        before.get(id) ?? {
          silentTicks: 0,
          confirmedRound: none,
          timed: undefined,
          span: undefined,
        },
      );
    }
  }
}
