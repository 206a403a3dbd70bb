import type { WorldEvent } from "../decisions/decision.ts";
import type { Microseconds } from "../ports/timeline.ts";

/** How a part of a nemesis lets its choices happen. */
export interface Chooser {
  /** Lets `choose` look at the world `delay` from now, unless the faults are over by then. */
  after(delay: Microseconds, choose: () => void): void;
  perform(what: WorldEvent): void;
}
