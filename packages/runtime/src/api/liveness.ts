import type { LogIndex, NodeId, Term } from "@quorate/core";

/** Where a group stands while it is idle: its leader, and the end of a log that is committed and applied. */
export interface IdlePoint {
  readonly leader: NodeId;
  readonly term: Term;
  readonly index: LogIndex;
}

/**
 * What stands in for the heartbeats of an idle group, where many groups share their connections. Whatever a
 * replica says here reaches its peers within moments, or else they are told that it is away.
 */
export interface Liveness {
  /** This replica is idle at `point`, until it says something else; undefined if it is not. */
  announce(point: IdlePoint | undefined): void;
  /** Whether `peer` is not connected, or its process has not answered for an election timeout. */
  isAway(peer: NodeId): boolean;
  /** What the present run of `peer` has last announced; undefined while it is away. */
  pointOf(peer: NodeId): IdlePoint | undefined;
  /** Calls `listener` whenever `isAway` or `pointOf` changes for any node. Called once. */
  watch(listener: () => void): void;
}

/** Whether both are the same point, or none. */
export function isSamePoint(a: IdlePoint | undefined, b: IdlePoint | undefined): boolean {
  return a?.leader === b?.leader && a?.term === b?.term && a?.index === b?.index;
}
