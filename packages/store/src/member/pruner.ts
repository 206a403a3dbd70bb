import type { Clock, Timer } from "@quorate/runtime";
import type { StoreMachine } from "../machine/machine.ts";
import type { Revision } from "../model/keys.ts";

/** The effort of one slice of the work, in about microseconds: on an idle member, and on the busiest. */
const sliceEffortMin = 250;
const sliceEffortMax = 1000;
/** The effort that each new revision adds to a slice, so that keys leave faster than new ones come. */
const effortPerRevision = 2;
/** The most revisions that add to one slice. The others add to the following slices. */
const revisionCountMax = (sliceEffortMax - sliceEffortMin) / effortPerRevision;
const pauseMs = 4;

/**
 * Removes expired keys from this member's tree after a backlog, a little at a time. Nobody waits for
 * this work, so it leaves most of the processor to other calls.
 */
export class Pruner {
  readonly #machine: StoreMachine;
  readonly #clock: Clock;
  #timer: Timer | undefined;
  /** The revisions up to this one have added their effort. Undefined while no pruning is due. */
  #countedRevision: Revision | undefined;

  constructor(machine: StoreMachine, clock: Clock) {
    this.#machine = machine;
    this.#clock = clock;
    machine.prunesAtOnce = false;
  }

  /** Call this when entries were applied. */
  onApplied(): void {
    if (!this.#machine.needsPruning) this.#countedRevision = undefined;
    else if (this.#timer === undefined) this.#plan();
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #plan(): void {
    this.#countedRevision ??= this.#machine.revision;
    this.#timer = this.#clock.setTimer(pauseMs, () => this.#onTimer());
    this.#timer.keepAlive?.(false);
  }

  #onTimer(): void {
    const machine = this.#machine;
    this.#timer = undefined;
    // `onApplied` sets the next timer, and the revisions of these entries still count then.
    if (machine.isChanging) return;
    const counted = Math.min(this.#countedRevision ?? Infinity, machine.revision);
    const count = Math.min(machine.revision - counted, revisionCountMax);
    const hasMore = machine.prune(sliceEffortMin + effortPerRevision * count);
    this.#countedRevision = hasMore ? counted + count : undefined;
    if (hasMore) this.#plan();
  }
}
