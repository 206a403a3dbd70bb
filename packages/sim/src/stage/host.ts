import type { Message, RaftOptions } from "@quorate/core";
import type { Coverage } from "../plan/coverage.ts";
import type { Flaw } from "../plan/flaw.ts";
import type { Checkers } from "../checking/checkers.ts";
import type { Door, MachineKind } from "../plan/plan.ts";
import type { Trace } from "../engine/trace.ts";

/** What a node's host needs from the world around it. */
export interface HostEnvironment {
  /** The options of all nodes. */
  readonly raft: RaftOptions;
  readonly jury: Checkers;
  readonly coverage: Coverage;
  readonly trace: Trace;
  readonly flaw: Flaw;
  send(message: Message): void;
  /** A number for a read, unique within the run. */
  nextRead(): number;
}

/** The program around a node. */
export interface Host {
  readonly door: Door;
  readonly machine: MachineKind;
  /** Whether the node starts without being a member, and waits to be added. */
  readonly joins: boolean;
}
