import {
  type AppendEntries,
  type AppendEntriesRejection,
  at,
  type EntryId,
  idOf,
  type LogIndex,
  type Message,
  type NodeId,
  type RaftNode,
  type Term,
  type Ticks,
} from "@quorate/core";
import { messageBytes } from "./frame-sender.ts";
import { smallFrameBytesMax } from "./overtaking.ts";
import { LazyMap } from "../time/lazy-collections.ts";

/** The last large probe that a follower was sent. */
interface Probe {
  readonly term: Term;
  readonly prevIndex: LogIndex;
  /** Its last entry. */
  readonly end: EntryId;
  /** When it was first sent. */
  readonly firstSentAt: Ticks;
  /** When the follower was last asked whether it has the probe. */
  askedAt: Ticks | undefined;
  /** From when on it may be repeated. Undefined as long as it may be on its way. */
  dueAt: Ticks | undefined;
}

/**
 * Prevents spurious retransmissions of large probes. A *probe* is the one append at a time with which a leader
 * finds out how much of its log a follower has, as in etcd's `StateProbe`. The core takes a probe for lost as
 * soon as the follower answers a heartbeat. But heartbeats overtake data on a full link, and so a narrow link
 * would fill with duplicates of the probe. This filter repeats a large probe only once it is known to be lost.
 *
 * An empty append is sent in place of each duplicate. It continues the probe and cannot overtake it, so the
 * follower rejects it only if the probe was lost or dropped. To the protocol, a probe that is left out was lost,
 * and the empty append is one that any leader may send.
 */
export class ProbeFilter {
  readonly #node: Pick<RaftNode, "isProbing">;
  readonly #pauseTicksMax: Ticks;
  readonly #probes = new LazyMap<NodeId, Probe>();
  #now: Ticks = 0;

  constructor(node: Pick<RaftNode, "isProbing">, electionTimeoutTicks: Ticks) {
    this.#node = node;
    this.#pauseTicksMax = electionTimeoutTicks / 2;
  }

  /** Returns `messages` without the probes that need not be sent. */
  select(messages: readonly Message[]): readonly Message[] {
    if (!this.#concernsProbes(messages) || !messages.some(isLargeAppend)) return messages;
    return messages.flatMap<Message>((message) => {
      if (this.#node.isProbing(message.to)) {
        return isLargeAppend(message) ? (this.#inPlaceOf(message) ?? []) : message;
      }
      this.forget(message.to);
      return message;
    });
  }

  /** Notes a rejection, which may show that the follower lacks its probe. */
  onRejection({ from, term, prevIndex }: AppendEntriesRejection): void {
    const probe = this.#probes.get(from);
    if (probe?.term !== term || probe.end.index !== prevIndex) return;
    // A follower that keeps dropping its probe is behind with its work, and is given ever longer pauses.
    // The rejections of further empty appends arrive meanwhile, so they do not count for the next repeat.
    probe.dueAt ??= this.#now + Math.min(this.#now - probe.firstSentAt, this.#pauseTicksMax);
  }

  onTicks(count: Ticks): void {
    this.#now += count;
  }

  /** Notes that no probe is on its way to `peer`. */
  forget(peer: NodeId): void {
    this.#probes.delete(peer);
  }

  /** Whether there may be a probe to leave out or to forget. This is cheaper than measuring `messages`. */
  #concernsProbes(messages: readonly Message[]): boolean {
    for (const { to } of messages) if (this.#node.isProbing(to)) return true;
    return this.#probes.size > 0;
  }

  /** Returns what to send for the probe `append`: the probe itself, an empty append, or nothing. */
  #inPlaceOf(append: AppendEntries): AppendEntries | undefined {
    const now = this.#now;
    const last = this.#probes.get(append.to);
    if (last?.term !== append.term || last.prevIndex !== append.prev.index) {
      return this.#sent(append, now);
    }
    if (last.dueAt !== undefined) {
      return now < last.dueAt ? undefined : this.#sent(append, last.firstSentAt);
    }
    // Reads can cause thousands of heartbeats in a tick, so the follower is asked only once in each tick.
    if (last.askedAt === now) return undefined;
    last.askedAt = now;
    return { ...append, prev: last.end, entries: [] };
  }

  #sent(append: AppendEntries, firstSentAt: Ticks): AppendEntries {
    const { to, term, prev, entries } = append;
    this.#probes.set(to, {
      term,
      prevIndex: prev.index,
      end: idOf(at(entries, entries.length - 1)),
      firstSentAt,
      askedAt: undefined,
      dueAt: undefined,
    });
    return append;
  }
}

function isLargeAppend(message: Message): message is AppendEntries {
  return messageBytes(message) > smallFrameBytesMax;
}
