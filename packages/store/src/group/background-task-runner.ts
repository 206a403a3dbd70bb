import { expected } from "@quorate/core";
import { innerOf, routinely, type TaskName, type Timer } from "@quorate/runtime";
import type { Group } from "./group.ts";

/**
 * The longest delay for which a timer is set, in milliseconds. A pass that is due later is planned again when
 * the timer fires. The value is empirical.
 */
const delayMsMax = 3_600_000;

/**
 * A background task of a store's member, such as expiring leases or upgrading the format. One execution of the
 * task is a *pass*.
 */
interface BackgroundTaskDefinition {
  /** The name under which the replica's status lists the task if it keeps failing. */
  readonly name: TaskName;
  /** When the next pass is due, on the member's clock: `-Infinity` for now, and `Infinity` for never. */
  dueAt(): number;
  /**
   * Proposes what is due. Resolves with false if the task cannot go on yet, and rejects with a `RaftError` if
   * the pass has failed. In both cases, the next pass follows after a pause. Failures that go on become a
   * finding, which is a diagnosis that operators see in the replica's status.
   */
  pass(): Promise<boolean | void>;
  /**
   * The pause before another attempt, in milliseconds. Failures in a row lengthen it by exponential backoff. A
   * change of the leader, the members or the connections ends the pause early.
   */
  readonly retryMs: number;
}

/**
 * Runs one background task of a store's member until the member ends, so that no task needs a timer and a retry
 * loop of its own. It is level-triggered, like the reconcile loop of a controller: the task says when it is
 * next due, and is asked again after each pass and at each `plan`. So a redundant call of `plan` does no harm.
 * Passes never overlap, and never run inside the call of `plan`.
 */
export class BackgroundTaskRunner {
  readonly #group: Group;
  readonly #definition: BackgroundTaskDefinition;
  #timer: Timer | undefined;
  /** When the timer fires, or `Infinity` if none is set. None is set while passes are running. */
  #timerAt = Infinity;
  #isWorking = false;

  constructor(group: Group, definition: BackgroundTaskDefinition) {
    this.#group = group;
    this.#definition = definition;
  }

  /** Call this when the time of the next pass may have changed. */
  plan(): void {
    if (this.#isWorking) return;
    const dueAt = this.#dueAt();
    // A timer that is too early does no harm, so most calls need no new one.
    if (this.#timerAt <= dueAt && dueAt < Infinity) return;
    this.#clearTimer();
    if (dueAt === Infinity) return;
    const { clock } = this.#group;
    const now = clock.now();
    if (dueAt <= now) return void this.#work();
    this.#timerAt = Math.min(dueAt, now + delayMsMax);
    this.#timer = clock.setTimer(this.#timerAt - now, () => {
      this.#clearTimer();
      this.plan();
    });
    // The clock of a test may skip this timer, because that clock stops by itself where a lease ends: see
    // `SkippedRenewals`. Nor does the timer keep the process alive.
    routinely(this.#timer).keepAlive?.(false);
  }

  #dueAt(): number {
    return this.#group.end === undefined ? this.#definition.dueAt() : Infinity;
  }

  #clearTimer(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#timerAt = Infinity;
  }

  async #work(): Promise<void> {
    this.#isWorking = true;
    // Yield first, so that the work does not run inside the state machine or an event of the replica.
    await Promise.resolve();
    while (this.#dueAt() <= this.#group.clock.now()) {
      const task = innerOf(this.#group.replica).background?.task(this.#definition.name);
      let pauseMs = this.#definition.retryMs;
      try {
        const isDone = (await this.#definition.pass()) !== false;
        task?.clear();
        if (isDone) continue;
      } catch (error) {
        const failure = expected(error);
        pauseMs = task?.fail(failure, pauseMs, () => this.#dueAt() < Infinity) ?? pauseMs;
      }
      await this.#group.sleep(pauseMs);
    }
    this.#isWorking = false;
    this.plan();
  }
}
