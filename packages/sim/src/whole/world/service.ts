import type { NodeId } from "@quorate/core";
import type { Happening } from "../decisions/decision.ts";
import type { Program } from "../hosts/process.ts";
import type { SkewedClock } from "../ports/skewed-clock.ts";
import type { Life } from "../ports/timeline.ts";

/** A group that was healed, and has recovered. */
export interface Calm {
  /** The members that run. */
  readonly members: readonly NodeId[];
  /** How long they may take for anything. */
  readonly boundMs: number;
}

/** What is more than an `App`: it has a part in each process, and clients and judges of its own. */
export interface Service<Query, Answer> {
  /** Creates what a new process runs. */
  open(life: Life, clock: SkewedClock): Program<Query, Answer>;
  /** Called for every decision that is carried out. Errands are left to the service. */
  performed(what: Happening): void;
  /** Called after every event. */
  advanced(): void;
  /** Lets the world go on until everything has happened that must. Throws if that takes too long. */
  settle(calm: Calm): Promise<void>;
  /** Judges the finished run, including the calls of its `App`. Throws if anything is wrong. */
  judge(): void;
}
