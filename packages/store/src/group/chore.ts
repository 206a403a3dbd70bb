import { expected } from "@quorate/core";
import { routinely, type TaskName, type Timer } from "@quorate/runtime";
import type { Group } from "./group.ts";

/** The longest delay for which a timer is set, in milliseconds. */
const delayMsMax = 3_600_000;

/** Work that a member does in the background, in passes. */
interface Chore {
  readonly name: TaskName;
  /** When the next pass is due, on the member's clock: `-Infinity` for now, and `Infinity` for never. */
  dueAt(): number;
  /**
   * Proposes what is due. Resolves with false if the chore has to wait, and rejects with a `RaftError`
   * if the pass has failed. Failures that go on become a finding.
   */
  pass(): Promise<boolean | void>;
  /**
   * How long to wait before another attempt, in milliseconds, which grows with each failure. An event
   * in the group ends the wait early.
   */
  readonly retryMs: number;
}

/** Runs the passes of a chore when they are due, one at a time, until the member ends. */
export class ChoreRunner {
  readonly #group: Group;
  readonly #chore: Chore;
  #timer: Timer | undefined;
  /** When the timer fires, or `Infinity` if none is set. None is set during the work. */
  #timerAt = Infinity;
  #isWorking = false;

  constructor(group: Group, chore: Chore) {
    this.#group = group;
    this.#chore = chore;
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
    // A test clock may skip this timer, because it stops by itself where a lease ends. See `SkippedRenewals`.
    routinely(this.#timer).keepAlive?.(false);
  }

  #dueAt(): number {
    return this.#group.end === undefined ? this.#chore.dueAt() : Infinity;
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
      const task = this.#group.replica.background?.task(this.#chore.name);
      let pauseMs = this.#chore.retryMs;
      try {
        const isDone = (await this.#chore.pass()) !== false;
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
