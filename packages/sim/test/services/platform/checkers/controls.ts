import { Violation } from "../../../../src/checking/checker.ts";
import { WholeLivenessFailure } from "../../../../src/whole/checks/liveness.ts";
import type { JobPlan } from "../plan.ts";
import { type Conditions, recoveryMs } from "./conditions.ts";

/** How long a run that was asked for may have to wait for its claim. */
const claimMs = 60_000;

/** From when a pause was confirmed, until somebody first tried to end it. */
interface Pause {
  readonly fromMs: number;
  untilMs: number;
}

/**
 * I23 and L7 for what an operator does to a job: each call of `runJob` starts one run, and no slot of a pause
 * ever starts. It knows only the calls and the starts. Slots are given in the world's time.
 */
export class ControlChecker {
  readonly #conditions: Conditions;
  readonly #job: JobPlan;
  readonly #pauses: Pause[] = [];
  /** The slots that `runJob` has promised, and when. */
  readonly #promised = new Map<number, number>();
  readonly #started = new Set<number>();
  /** The calls of `runJob` that were not refused. */
  #askedCount = 0;

  constructor(conditions: Conditions, job: JobPlan) {
    this.#conditions = conditions;
    this.#job = job;
  }

  /** `runJob` is called. Returns what to tell of its outcome, if there is one. */
  asking(): (outcome: number | "not-applied") => void {
    const calledMs = this.#conditions.now();
    this.#askedCount += 1;
    return (outcome) => {
      if (outcome === "not-applied") this.#askedCount -= 1;
      else this.#promised.set(outcome, calledMs);
      this.#count();
    };
  }

  /** `pauseJob` has succeeded. */
  paused(): void {
    this.#pauses.push({ fromMs: this.#conditions.now(), untilMs: Infinity });
  }

  /** `resumeJob` is called. */
  resuming(): void {
    for (const pause of this.#pauses) {
      pause.untilMs = Math.min(pause.untilMs, this.#conditions.now());
    }
  }

  started(slot: number): void {
    if (isManual(slot)) {
      this.#started.add(slot);
      return this.#count();
    }
    const conditions = this.#conditions;
    const { skewMs } = conditions;
    const pause = this.#pauses.find(
      ({ fromMs, untilMs }) => fromMs + skewMs < slot && slot < untilMs - skewMs,
    );
    // Another group need not know of the pause.
    if (pause === undefined || conditions.hadRegrouping(pause.fromMs)) return;
    // By clocks that are behind, it may have been in the future when the pause ended.
    const endMs = pause.untilMs;
    if (conditions.hadWrongTime(Math.min(endMs, conditions.now()) - recoveryMs)) return;
    throw new Violation(
      "I23",
      `slot ${slot} of job ${this.#job.name} starts, although it was paused`,
    );
  }

  /** The run is over. A process may have been lost between its claim and the start. */
  finish(): void {
    const conditions = this.#conditions;
    for (const [slot, calledMs] of this.#promised) {
      const span = [calledMs, calledMs + claimMs] as const;
      // The run of a process that died earlier is in the way until its lease has ended.
      const hadDeath = conditions.hadAbruptDeath(calledMs - this.#job.ttlMs, span[1]);
      if (this.#started.has(slot) || hadDeath) continue;
      if (conditions.hadOutage(...span)) continue;
      const what = `job ${this.#job.name} never starts the run ${slot} that was asked for`;
      throw new WholeLivenessFailure("slot-missed", what);
    }
  }

  #count(): void {
    if (this.#started.size <= this.#askedCount) return;
    const what = `${this.#started.size} runs for ${this.#askedCount} requests`;
    throw new Violation("I23", `job ${this.#job.name} starts ${what}`);
  }
}

/** Whether a slot is that of a run that was asked for: the others are whole seconds. */
export function isManual(slot: number): boolean {
  return slot % 1000 !== 0;
}
