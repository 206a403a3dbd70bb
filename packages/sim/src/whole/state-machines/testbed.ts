import type { NodeId } from "@quorate/core";
import type { Finding, Replica } from "@quorate/runtime";
import type { AppCall, CallRecord } from "../apps/call.ts";
import type { WholeCoverage } from "../plan/coverage.ts";
import type { Callee, CallRequest, GivenCall } from "../world/callers.ts";
import type { FaultWorld } from "../world/perform-fault.ts";

/** A replica, whatever its state machine is. */
export type AnyReplica = Omit<Replica<unknown, unknown>, "read">;

/** The group that gets faults or loads, on replicas or on hosts. Nodes are named by their computers. */
export interface Testbed<Query = unknown> {
  readonly world: FaultWorld & {
    readonly coverage: WholeCoverage;
    /** The computers that have been started. */
    readonly born: readonly NodeId[];
  };
  /** Lets the world go on. Throws what its checkers find. */
  pass(ms: number): Promise<unknown>;
  /** Adds a line to the trace. */
  tell(text: string): void;
  /** The replica that is open on a computer. */
  replicaOn(node: NodeId): AnyReplica | undefined;
  /** The computer of a member of the group. */
  computerOf(member: NodeId): NodeId;
  /** What an operator who asks the computer is told. */
  findingsOn(node: NodeId): readonly Finding[];
  /** The request that clients make under this number. */
  callOf(number: number): AppCall<unknown>;
  /** What the program on a computer calls. A host has that even without a copy of the group. */
  calleeOn(node: NodeId): Callee<Query, unknown>;
  /** Whether all copies and leaders are where the hosts want them. Always true without hosts. */
  isPlaced(): boolean;
  call(request: CallRequest, given?: GivenCall<Query>): CallRecord<unknown, unknown>;
  /** Asks the computer `at` to give `joiner` a vote. May be repeated if it fails. */
  admit(joiner: NodeId, at: NodeId): Promise<unknown>;
}
