import { hasCode } from "@quorate/core";
import { type Clock, type Replica, Scope, throwNotApplied } from "@quorate/runtime";
import { encodeTypedCommand } from "./command.ts";
import type { NewFieldsQuery, ReplicatedQuery } from "./defined.ts";
import type { Step } from "./definition.ts";
import { decodeTypedResult } from "./result.ts";

/** How long one attempt at the steps may take, in milliseconds. Calls have their own deadlines. */
const attemptMs = 60_000;
/** How long a step that has failed is left alone, in milliseconds. A command may remove the cause meanwhile. */
const failedMs = 60_000;

/**
 * Proposes the steps of a definition that its group has not run. While a member lacks a step, the replica refuses
 * it at once, so each call tries again. That way, a step comes before the first command that is deployed with it.
 * A step that is refused or fails holds up no call.
 */
export class StepRunner {
  readonly #steps: readonly Step[];
  readonly #replica: Replica<ReplicatedQuery, unknown>;
  readonly #clock: Clock;
  /** How many steps are known to have run; undefined until the replica was asked. */
  #doneCount: number | undefined;
  #retryAtMs = -Infinity;
  #running: Promise<void> | undefined;

  constructor(steps: readonly Step[], replica: Replica<ReplicatedQuery, unknown>, clock: Clock) {
    this.#steps = steps;
    this.#replica = replica;
    this.#clock = clock;
  }

  /** What the call of `scope` must wait for, if anything. Rejects only with "not-applied". */
  before(scope: Scope): Promise<void> | undefined {
    if ((this.#doneCount ?? 0) >= this.#steps.length || this.#clock.now() < this.#retryAtMs) {
      return undefined;
    }
    this.#running ??= this.#run().finally(() => (this.#running = undefined));
    return scope.wait("the schema: is a majority of the group running?", this.#running);
  }

  async #run(): Promise<void> {
    const scope = new Scope(this.#clock, undefined, attemptMs);
    const persist = <T>(call: (options: { timeoutMs: number }) => Promise<T>): Promise<T> =>
      scope.retry(() => call({ timeoutMs: scope.leftMs }), { firstMs: 20, longestMs: 500 });
    try {
      const query: NewFieldsQuery = { kind: "new-fields", isForSteps: true };
      // The read waits for the whole log, so no step is added to one that this replica cannot apply.
      this.#doneCount ??= Number((await persist((left) => this.#replica.read(query, left))).answer);
      for (const step of this.#steps.slice(this.#doneCount)) {
        const command = encodeTypedCommand({ ...step, fields: undefined });
        const { result } = await persist((left) => this.#replica.propose(command, left));
        if (decodeTypedResult(result, new Map()).isThrown) {
          this.#retryAtMs = this.#clock.now() + failedMs;
          return;
        }
        this.#doneCount += 1;
      }
    } catch (error) {
      if (!hasCode(error, "unsupported_version")) throwNotApplied(error);
    }
  }
}
