import type { AppendEntriesRejection, Message, NodeId, Ticks } from "@quorate/core";
import { BatchFramer } from "@quorate/wire";
import type { CoreOf } from "../api/core.ts";
import type { Network } from "../api/ports.ts";
import type { ReplicaBase } from "../base/resources.ts";
import { Contacts } from "./contacts.ts";
import { HeartbeatFilter } from "./heartbeat-filter.ts";
import { FrameSender } from "./frame-sender.ts";
import { pieceFormOf } from "./paced.ts";
import { ProbeFilter } from "./probe-filter.ts";
import { withShortProbes } from "./short-probes.ts";

/** What the network needs of the rooms that are built after it. */
export interface NetworkHooks {
  /** Called with all messages that are being sent. */
  readonly onSent: (messages: readonly Message[]) => void;
  /** Whether `message` must not be sent, because it would help to found a second group. */
  readonly isFutile: (message: Message) => boolean;
}

/** The path of the core's messages to other nodes, and what is known about the connections to them. */
export class NetworkParts {
  readonly frameSender: FrameSender;
  readonly contacts: Contacts;
  readonly #node: CoreOf<"network">;
  readonly #network: Network;
  readonly #probes: ProbeFilter;
  /** Present only in a group that forms itself. */
  readonly #heartbeats: HeartbeatFilter | undefined;

  constructor({ options, node, runs }: ReplicaBase<CoreOf<"network">>, hooks: NetworkHooks) {
    const { clock, network, electionTimeoutTicks, instance, liveness } = options;
    const framer = new BatchFramer(runs, liveness === undefined ? pieceFormOf(network) : undefined);
    const onUnreachable = (peer: NodeId): void => node.reportUnreachable(peer);
    this.frameSender = new FrameSender(
      network,
      onUnreachable,
      hooks.onSent,
      hooks.isFutile,
      framer,
    );
    this.contacts = new Contacts(clock);
    this.#node = node;
    this.#network = network;
    this.#probes = new ProbeFilter(node, electionTimeoutTicks);
    this.#heartbeats = instance && new HeartbeatFilter(node, electionTimeoutTicks);
  }

  /** Returns `messages` without needless heartbeats and repeated probes, and with long probes cut short. */
  needed(messages: readonly Message[]): readonly Message[] {
    const selected = this.#heartbeats?.select(messages) ?? messages;
    return this.#probes.select(withShortProbes(selected, this.#node));
  }

  /** The core has taken `rejection`. `wasProbing` says whether it was already probing that follower. */
  onRejection(rejection: AppendEntriesRejection, wasProbing: boolean): void {
    const { from } = rejection;
    // The follower would reject all appends that still wait for it, and the probe would wait behind them.
    if (!wasProbing && this.#node.isProbing(from)) this.#network.dropAppends?.(from);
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
    this.contacts.onDisconnected(peer, reason, this.#node.confState);
    this.#node.reportUnreachable(peer);
    this.#probes.forget(peer);
  }
}
