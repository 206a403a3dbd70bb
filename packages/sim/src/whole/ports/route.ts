import type { NodeId } from "@quorate/core";
import type { Introduction, PeerBook, Receiver } from "@quorate/runtime";
import type { MtuBlackHoles } from "./mtu-black-holes.ts";
import { type LinkSpeed, type QueuedFrame, SendQueue } from "./send-queue.ts";
import type { SlowNames } from "./slow-names.ts";
import type { Life, Timeline } from "./timeline.ts";

/** How the peers of a replica find it. */
export interface Identity {
  /** The node id of the replica, which need not be the id of its computer. */
  readonly id: NodeId;
  /** A peer must know this address to connect. If it is empty, the id is enough. */
  readonly address: string;
  readonly clusterId: string;
}

/** The endpoint of one replica. */
export interface Port extends Identity {
  readonly life: Life;
  readonly receiver: Receiver;
  readonly incarnation: Uint8Array;
  /** The peers that it knows: all nodes, until it is told otherwise. */
  readonly book: PeerBook;
  readonly names: SlowNames;
  readonly blackHoles: MtuBlackHoles;
  /** For each peer, by its node id, the route on which this replica last connected to it. */
  readonly routes: Map<NodeId, Route>;
  /** Whether the process has been paused for so long that its peers have given up its connections. */
  isStalled: boolean;
}

/** What carries frames from one process to another. */
export interface Connection {
  readonly from: Port;
  readonly to: Port;
  /** Whether nothing arrives, since a large packet was lost. */
  isStuck: boolean;
  /** Only if its route has a speed. */
  queue?: SendQueue;
}

/** A frame that a route is to carry. */
interface CarriedFrame extends Omit<QueuedFrame, "taken"> {
  /** Lets go of the sender's buffers. */
  readonly release: (() => void) | undefined;
  readonly onSent: (() => void) | undefined;
}

/** The path from one computer to another. */
export class Route {
  readonly from: NodeId;
  readonly to: NodeId;
  /** The number of faults that currently cut it. */
  cuts = 0;
  /** The number of faults that currently clog it. */
  clogs = 0;
  readonly clogged: (() => void)[] = [];
  /** The processes that it connects, if any. */
  connection: Connection | undefined;
  /** Without a speed, a frame takes no longer for its size, and may pass others. */
  speed: LinkSpeed | undefined;
  sentCount = 0;
  arrivedMax = 0;

  constructor(from: NodeId, to: NodeId) {
    this.from = from;
    this.to = to;
  }

  /** Sends a frame on `connection`: through its queue if the route has a speed. */
  carry(connection: Connection, timeline: Timeline, frame: CarriedFrame): void {
    const { bytes, delayUs, arrive, release, onSent } = frame;
    if (this.speed === undefined) {
      timeline.add(delayUs, "frame", arrive);
      return;
    }
    connection.queue ??= new SendQueue(timeline, () =>
      this.connection === connection ? this.speed : undefined,
    );
    const taken = (): void => {
      release?.();
      if (onSent !== undefined) timeline.add(0, "link", onSent, connection.from.life);
    };
    connection.queue.push({ bytes, delayUs, taken, arrive });
  }
}

/** What a replica says about itself in a handshake. */
export function introductionOf({ id, address, incarnation, book: { origin } }: Port): Introduction {
  return { id, address, incarnation, origin };
}

/** Whether `from` wants a connection to `to`, and knows where to find it. */
export function dials(from: Port, to: Port): boolean {
  if (from.clusterId !== to.clusterId || !from.book.knows(to.id)) return false;
  return to.address === "" || from.book.addressesOf(to.id).includes(to.address);
}

/** Tells `one` about `other`, with which it is not connected, if they do not belong to one group. */
export function tellRefused(timeline: Timeline, one: Port, other: Port): void {
  const node = introductionOf(other);
  if (!one.book.reject(node)) return;
  timeline.reach(one.life, "link", () => one.receiver.onForeignSeen?.(node));
}
