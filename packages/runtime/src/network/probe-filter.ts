import type {
  AppendEntries,
  LogIndex,
  Message,
  NodeId,
  RaftNode,
  Term,
  Ticks,
} from "@quorate/core";
import type { Network } from "../api/ports.ts";
import { messageBytes } from "./outbox.ts";
import { smallFrameBytesMax } from "./overtaking.ts";
import { LazyMap } from "../time/lazy-collections.ts";

/** The last large probe that a follower was sent. */
interface Probe {
  readonly term: Term;
  readonly prevIndex: LogIndex;
  readonly sentAt: Ticks;
  /** When frames were last seen to wait for that follower. */
  queuedAt: Ticks;
}

/** After so many election timeouts a probe is repeated anyway, since other frames may be what waits. */
const timeoutCountMax = 30;

/**
 * Leaves out the repetitions of a large probe that is still on its way. The core takes a probe for lost as
 * soon as the follower answers a heartbeat, but heartbeats overtake it, and so a narrow link would fill with
 * its copies. To the protocol, a probe that is left out was lost.
 */
export class ProbeFilter {
  readonly #node: Pick<RaftNode, "isProbing">;
  readonly #network: Pick<Network, "queuedBytes">;
  readonly #timeoutTicks: Ticks;
  readonly #probes = new LazyMap<NodeId, Probe>();
  #now: Ticks = 0;

  constructor(
    node: Pick<RaftNode, "isProbing">,
    network: Pick<Network, "queuedBytes">,
    electionTimeoutTicks: Ticks,
  ) {
    this.#node = node;
    this.#network = network;
    this.#timeoutTicks = electionTimeoutTicks;
  }

  /** Returns `messages` without the probes that need not be sent. */
  select(messages: readonly Message[]): readonly Message[] {
    if (!this.#concernsProbes(messages) || !messages.some(isLargeAppend)) return messages;
    return messages.filter((message) => {
      if (this.#node.isProbing(message.to)) {
        return !isLargeAppend(message) || this.#admit(message);
      }
      this.forget(message.to);
      return true;
    });
  }

  /** `count` ticks have passed. */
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

  #admit({ to, term, prev }: AppendEntries): boolean {
    const now = this.#now;
    const last = this.#probes.get(to);
    if (last?.term === term && last.prevIndex === prev.index) {
      if ((this.#network.queuedBytes?.(to) ?? 0) > 0) last.queuedAt = now;
      // After the queue, the probe has yet to cross the link and reach the follower's disk.
      const isOnItsWay = now - last.queuedAt < this.#timeoutTicks;
      if (isOnItsWay && now - last.sentAt < timeoutCountMax * this.#timeoutTicks) return false;
    }
    this.#probes.set(to, { term, prevIndex: prev.index, sentAt: now, queuedAt: -Infinity });
    return true;
  }
}

function isLargeAppend(message: Message): message is AppendEntries {
  return messageBytes(message) > smallFrameBytesMax;
}
