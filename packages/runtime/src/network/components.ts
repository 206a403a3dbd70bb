import type { AppendEntriesRejection, Message, NodeId, Ticks } from "@quorate/core";
import { BatchFramer } from "@quorate/wire";
import type { ComponentsWith } from "../base/components.ts";
import type { CoreOf } from "../api/core.ts";
import { Contacts } from "./contacts.ts";
import { HeartbeatFilter } from "./heartbeat-filter.ts";
import { FrameSender } from "./frame-sender.ts";
import { pieceFormOf } from "./paced.ts";
import { ProbeFilter } from "./probe-filter.ts";
import { withShortProbes } from "./short-probes.ts";
import { VotePromises } from "./vote-promises.ts";

type UsedComponents = ComponentsWith<
  "members" | "witnesses" | "leadership" | "observer",
  CoreOf<"network">
>;

/**
 * The components of a replica that filter, batch and send the core's messages to other nodes, and that know the
 * state of the connections. To Raft, a message that a filter leaves out is one that was lost. A *probe* is the
 * one append at a time with which a leader finds out how much of its log a follower has.
 */
export class NetworkComponents {
  readonly frameSender: FrameSender;
  readonly contacts: Contacts;
  readonly promises: VotePromises;
  readonly #components: UsedComponents;
  readonly #probes: ProbeFilter;
  /** Present only in a group that forms itself. */
  readonly #heartbeats: HeartbeatFilter | undefined;

  constructor(components: UsedComponents) {
    const { options, node, runs } = components;
    const { clock, network, electionTimeoutTicks, instance, liveness } = options;
    const framer = new BatchFramer(runs, liveness === undefined ? pieceFormOf(network) : undefined);
    this.promises = new VotePromises(components);
    this.frameSender = new FrameSender(components, framer, this.promises);
    this.contacts = new Contacts(clock);
    this.#components = components;
    this.#probes = new ProbeFilter(node, electionTimeoutTicks);
    this.#heartbeats = instance && new HeartbeatFilter(node, electionTimeoutTicks);
  }

  /**
   * Whether the host of `id` does not answer, which a core that takes no ticks has not noticed. False if this
   * replica does not run on a host.
   */
  isAway(id: NodeId): boolean {
    return this.#components.options.liveness?.isAway(id) === true;
  }

  /**
   * Returns `messages` without needless heartbeats, repeated probes and what a witness is not to get, and with
   * long probes cut short.
   */
  needed(messages: readonly Message[]): readonly Message[] {
    const taken = this.#components.witnesses.keeper?.select(messages) ?? messages;
    const selected = this.#heartbeats?.select(taken) ?? taken;
    return this.#probes.select(withShortProbes(selected, this.#components.node));
  }

  /** The core has taken `rejection`. `wasProbing` says whether it was already probing that follower. */
  onRejection(rejection: AppendEntriesRejection, wasProbing: boolean): void {
    const { options, node } = this.#components;
    const { from } = rejection;
    // The follower would reject all appends that still wait for it, and the probe would wait behind them.
    if (!wasProbing && node.isProbing(from)) options.network.dropAppends(from);
    this.#probes.onRejection(rejection);
  }

  /** `isCalm` says that all members are well, and that no change of them waits. */
  onTicks(count: Ticks, isCalm: boolean): void {
    this.frameSender.onTicks();
    this.#probes.onTicks(count);
    this.#heartbeats?.onTicks(count, isCalm);
  }

  onConnected(peer: NodeId): void {
    this.contacts.onConnected(peer);
    this.#heartbeats?.onConnected(peer);
  }

  onDisconnected(peer: NodeId, reason: string): void {
    this.contacts.onDisconnected(peer, reason, this.#components.node.confState);
    this.#components.node.reportUnreachable(peer);
    this.#probes.forget(peer);
  }
}
