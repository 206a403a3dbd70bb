import type { NodeId, RaftNode } from "@quorate/core";
import type { Replica } from "./replica.ts";

/**
 * The part of a service that is not replicated. A companion runs beside the state machine on every
 * member, may use the clock, and can talk to the companions of other members without the log.
 */
export interface Companion<Query, Answer> {
  /**
   * Whether followers should learn of each commit at once. An entry that no other follows then
   * costs one more message for each follower.
   */
  readonly awaitsCommits?: boolean;
  /** Called once, when the replica begins to work. Must not throw. If it does, the start fails. */
  start(host: CompanionHost<Query, Answer>): void;
  /**
   * Answers a request from the companion of a member, which may be this member itself. If the
   * promise rejects with a `RaftError`, the asking companion gets that error. Any other error stops
   * the replica.
   */
  answer(request: Uint8Array): Promise<Uint8Array>;
  /** Called once, when a replica that had begun to work ends, for whatever reason. Must not throw. */
  stop(): void;
}

/** What a replica offers its companion. */
export interface CompanionHost<Query, Answer> {
  readonly replica: Replica<Query, Answer>;
  /** The node's current role, term, leader and configuration. Reading them costs nothing. */
  readonly node: Pick<RaftNode, "id" | "role" | "term" | "leader" | "confState" | "confIndex">;
  /**
   * The disk space that is set aside for a snapshot on a full disk, in bytes. See
   * `ReplicaOptions.reserveBytes`.
   */
  readonly reserveBytes: number;
  /**
   * Sends `request` to the companion of the member `to`, without retrying, and resolves with its
   * answer. Rejects at once with `unavailable` if that member is not connected, and with
   * `unknown_message` if it has no companion.
   */
  ask(to: NodeId, request: Uint8Array, timeoutMs: number): Promise<Uint8Array>;
}
