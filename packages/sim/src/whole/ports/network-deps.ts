import type { NodeId } from "@quorate/core";
import type { Frame } from "@quorate/wire";
import type { Microseconds } from "./timeline.ts";

/** What happens to one frame. */
export type FrameFate =
  | { readonly kind: "lost" }
  /** The frame arrives with an additional delay of `late`, possibly after newer frames. */
  | { readonly kind: "late"; readonly late: Microseconds }
  /** The frame arrives, and then arrives once more after another `late`. */
  | { readonly kind: "twice"; readonly late: Microseconds };

/** One direction of the link between two computers. */
export interface Link {
  readonly from: NodeId;
  readonly to: NodeId;
}

/** What a world decides about its network, and what it is told. */
export interface NetworkDeps {
  /** The computers that may have a process now. A world may change this list at any time. */
  readonly ids: readonly NodeId[];
  /** How long frame `number` of a link travels. */
  delay(link: Link, number: number, frame: Frame): Microseconds;
  /** The fate of frame `number` of a link, or undefined if it travels normally. */
  fate(link: Link, number: number): FrameFate | undefined;
  /** How long it takes to notice a silent peer, and how long the connection to a former peer lasts. */
  readonly deadConnectionUs: Microseconds;
  /** How long it takes to connect. */
  readonly connectUs: Microseconds;
  /** How long after the end of a cut the next attempt to connect begins. @default 0 */
  backoffUs?(link: Link): Microseconds;
  /** Whether the computer `link.to`, which has no replica, refuses connections. @default true */
  refuses?(link: Link): boolean;
  /** How long it takes to look up a name: more than an attempt to connect may take, or 0. */
  readonly lookupUs: Microseconds;
  /** Whether large packets get lost on a link, for good. */
  isNarrow(link: Link): boolean;
  /** A process sent frame `number` of a link. */
  sent(link: Link, frame: Frame, number: number): void;
  /** A process has taken frame `number` of a link. */
  arrived?(link: Link, number: number): void;
  happened(what: NetworkEvent, link: Link): void;
}

/** Events that are counted. */
export type NetworkEvent =
  | "frame-lost"
  | "frame-late"
  | "frame-duplicated"
  | "frame-reordered"
  | "frame-cut-off"
  | "frame-clogged"
  | "frame-stuck"
  | "lookup-given-up"
  | "connected"
  | "disconnected"
  /** A peer is reported as gone, rightly or not. */
  | "peer-gone"
  | "connection-refused"
  | "groups-kept-apart";

/** Names the frame with `number` on a link. */
export function frameNameOf({ from, to }: Link, number: number): string {
  return `${from}>${to} ${number}`;
}
