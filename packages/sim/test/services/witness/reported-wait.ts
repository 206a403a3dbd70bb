import type { NodeId } from "@quorate/core";
import { explain } from "@quorate/runtime";
import type { Microseconds } from "../../../src/whole/ports/timeline.ts";
import type { WitnessWorld } from "./world.ts";

/** A wait that a leader has reported for this many election timeouts will not end by itself soon. */
const waitTimeouts = 3;

/** Follows the finding `witness_cannot_skip`, by which a leader names the nodes that the group waits for. */
export class ReportedWait {
  readonly #world: WitnessWorld;
  #since: Microseconds | undefined;

  constructor(world: WitnessWorld) {
    this.#world = world;
  }

  /** The nodes that the leader has for some time said to wait for, if it has a right to. Call this regularly. */
  awaited(): readonly NodeId[] {
    const { leader, timeline, timeoutUs } = this.#world;
    const findings =
      leader !== undefined && this.#world.mayBlockSkip(leader) ? explain(leader) : [];
    const finding = findings.find(({ code }) => code === "witness_cannot_skip");
    this.#since = finding && (this.#since ?? timeline.now);
    const forUs = timeline.now - (this.#since ?? timeline.now);
    return forUs >= waitTimeouts * timeoutUs ? (finding?.peers ?? []) : [];
  }
}
