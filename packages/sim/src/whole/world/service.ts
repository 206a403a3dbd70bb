import type { NodeId } from "@quorate/core";
import type { WorldEvent } from "../decisions/decision.ts";
import type { Program } from "../computers/process.ts";
import type { SkewedClock } from "../ports/skewed-clock.ts";
import type { Life } from "../ports/timeline.ts";

/** A group that was healed, and has recovered. */
export interface HealedGroup {
  /** The members that run. */
  readonly members: readonly NodeId[];
  /** How long they may take for anything. */
  readonly boundMs: number;
}

/** What is more than an `App`: it has a part in each process, and clients and checkers of its own. */
export interface Service<Query, Answer> {
  /** Creates what a new process runs. */
  open(life: Life, clock: SkewedClock): Program<Query, Answer>;
  /** Called for every decision that is carried out. Workloads are left to the service. */
  performed(what: WorldEvent): void;
  /** Called after every event. */
  advanced(): void;
  /** Lets the world go on until everything has happened that must. Throws if that takes too long. */
  settle(calm: HealedGroup): Promise<void>;
  /** Checks the finished run, including the calls of its `App`. Throws if anything is wrong. */
  check(): void;
}
