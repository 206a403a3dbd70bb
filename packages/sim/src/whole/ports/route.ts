import type { NodeId } from "@quorate/core";
import type { PeerBook, Receiver } from "@quorate/runtime";
import type { MtuBlackHoles } from "./mtu-black-holes.ts";
import type { SlowNames } from "./slow-names.ts";
import type { Life } from "./timeline.ts";

/** The endpoint of one process. */
export interface Port {
  readonly life: Life;
  readonly receiver: Receiver;
  readonly incarnation: Uint8Array;
  /** The peers that it knows: all nodes, until it is told otherwise. */
  readonly book: PeerBook;
  readonly names: SlowNames;
  readonly blackHoles: MtuBlackHoles;
}

/** What carries frames from one process to another. */
export interface Connection {
  readonly from: Port;
  readonly to: Port;
  /** Whether nothing arrives, since a large packet was lost. */
  isStuck: boolean;
}

/** The path from one node to another. */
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
  sentCount = 0;
  arrivedMax = 0;

  constructor(from: NodeId, to: NodeId) {
    this.from = from;
    this.to = to;
  }
}
