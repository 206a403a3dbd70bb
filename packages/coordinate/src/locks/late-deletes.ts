import { ignoreError } from "@quorate/core";
import { backoffMs, retrying, type Scope } from "@quorate/runtime";
import { backoff } from "./waits.ts";

/** Makes one attempt at a delete, and resolves with whether no other is needed. Never rejects. */
type Attempt = () => Promise<boolean>;

/**
 * Repeats the deletes of released claims until the group answers. A lease can outlast an outage although
 * its holder has given it up, so waiters would otherwise wait for its whole time to live.
 *
 * A call in progress keeps the process alive. So all deletes are attempted together and pause together, and
 * a process that has no other work exits in a pause. Each claim has at most one delete here, and no claim
 * is made while the group does not answer.
 */
export class LateDeletes {
  readonly #scope: Scope;
  /** The deletes that are not done, each with the function that tells its caller. */
  readonly #pending = new Map<Attempt, () => void>();
  #isRepeating = false;

  /** The attempts end with `scope`. */
  constructor(scope: Scope) {
    this.#scope = scope;
  }

  /** Resolves when `attempt` needs no repetition, or the scope has ended. */
  repeat(attempt: Attempt): Promise<void> {
    return new Promise((resolve) => {
      this.#pending.set(attempt, resolve);
      if (!this.#isRepeating) this.#run().catch(ignoreError);
    });
  }

  async #run(): Promise<void> {
    const scope = this.#scope;
    this.#isRepeating = true;
    for (let count = 1; this.#pending.size > 0; count++) {
      await scope.sleep(backoffMs(count, backoff), { routine: retrying, keepAlive: false });
      const attempts = Array.from(this.#pending, async ([attempt, resolve]) => {
        if (scope.isRunning && !(await attempt())) return;
        this.#pending.delete(attempt);
        resolve();
      });
      await Promise.all(attempts);
    }
    this.#isRepeating = false;
  }
}
