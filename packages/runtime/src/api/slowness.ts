import type { NodeId, Term } from "@quorate/core";
import type { Bottleneck } from "./observations.ts";

/** A voter that has been much slower than the others for a while. Times are in whole milliseconds. */
export interface SlowMember {
  readonly id: NodeId;
  /**
   * What is slow, and what `ms` measures:
   *
   * - `disk`: a write to the log, with its sync.
   * - `state-machine`: a call of `apply`.
   * - `processor`: the delay of the event loop.
   * - `network`: a round trip to a majority of the voters, or to `peer`.
   */
  readonly cause: Bottleneck;
  /** Present if only the link between this voter and `peer` is slow. */
  readonly peer?: NodeId | undefined;
  readonly ms: number;
  /** The same figure for the other voters. */
  readonly othersMs: number;
}

/**
 * Why a leader hands over: an operator or the program has `requested` it, the leader's `state-machine` has
 * fallen behind, or the successor reaches a member that is `unreachable` for the leader, is much faster
 * (`slow`), or has a higher `priority`. `leadership/rule.ts` has the rules, and the other reasons.
 */
export const handoverReasons = [
  "requested",
  "shutting-down",
  "removed",
  "disk-stuck",
  "event-loop-lag",
  "state-machine",
  "unreachable",
  "slow",
  "priority",
  "placement",
] as const;

/** One of `handoverReasons`. */
export type HandoverReason = (typeof handoverReasons)[number];

/** A handover that the leader of `term` has begun. */
export interface HandoverNews {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: Term;
  readonly reason: HandoverReason;
}
