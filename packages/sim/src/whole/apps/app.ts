import type { NodeId } from "@quorate/core";
import type { StateMachine } from "@quorate/runtime";
import { Draw } from "../../engine/draw.ts";
import type { AppCall, CallRecord } from "./call.ts";

/** What the workload knows when a call is made. */
export interface Told<Query> {
  readonly seed: number;
  readonly node: NodeId;
  readonly number: number;
  /** The world's time, in milliseconds. */
  readonly nowMs: number;
  /** All previous calls, and how they ended. */
  readonly records: readonly CallRecord<Query, unknown>[];
}

/** A service to simulate: its state machine, the behaviour of its clients, and its specification. */
export interface App<Query, Answer> {
  /** Creates a new, empty state machine. Called whenever a replica starts. */
  stateMachine(): StateMachine<Query, Answer>;

  /**
   * Returns the call with this number, counted from 1, that a client makes. All random choices must come from
   * `draw`: when a run is repeated, this is called again for the same call.
   */
  workload(draw: Draw, number: number): AppCall<Query>;

  /**
   * Completes a call that depends on more than its number, for example on what other calls were told.
   *
   * @default the call is not changed
   */
  prepared?(call: AppCall<Query>, told: Told<Query>): AppCall<Query>;

  /**
   * Returns a name for what the result of a write shows, under which it is counted for coverage.
   *
   * @default nothing is counted
   */
  happening?(call: AppCall<Query>, result: Uint8Array): string | undefined;

  /**
   * Creates the model by which the service is checked: a state machine that is so simple that it must be
   * right. A single instance is given the commands of the log one at a time, without faults, and must return
   * every result and answer that a client got.
   *
   * @default `stateMachine`: the service must at least behave alone as it does when replicated.
   */
  model?(): StateMachine<Query, Answer>;

  /**
   * The whole state of a machine as text. Replicas that have applied the same commands must have the same
   * text. Without this, only their results and answers are compared.
   */
  fingerprint?(machine: StateMachine<Query, Answer>): string;

  /**
   * How the state of one machine can be altered without any command, in a way that no command, query or
   * fingerprint reveals. Only the digest shows it, and it is part of saved states.
   *
   * @default no state is ever altered
   */
  readonly stray?: Stray<Query, Answer>;

  /** Whether equal states are saved as equal bytes, so that snapshots can be compared. @internal */
  readonly savesSameBytes?: boolean;
}

/** An alteration of a state that no command made. */
export interface Stray<Query, Answer> {
  /** Alters the state permanently. */
  leave(machine: StateMachine<Query, Answer>): void;
  /** Whether the state is altered. */
  isIn(machine: StateMachine<Query, Answer>): boolean;
}

/** Separates the random numbers for calls from all others. */
const callStream = 1_000_000;

/** The call with this number in the world of `seed`. */
export function callOf<Query, Answer>(
  app: App<Query, Answer>,
  seed: number,
  number: number,
): AppCall<Query> {
  return app.workload(new Draw(seed, callStream + number), number);
}
