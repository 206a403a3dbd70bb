import { hasCode, messageOf } from "@quorate/core";
import { type Clock, type Replica, Scope, throwNotApplied } from "@quorate/runtime";
import { encodeTypedCommand } from "./command.ts";
import type { NewFieldsQuery, ReplicatedQuery, StepsAnswer } from "./defined.ts";
import type { Step } from "./definition.ts";
import { decodeTypedResult } from "./result.ts";

/** How long one attempt at the steps may take, in milliseconds. Calls have their own deadlines. */
const attemptMs = 60_000;
/**
 * The pause after a step has failed, in milliseconds. After it, the replica is asked whether another attempt is
 * due. A replica of Quorate 0.11.0 cannot tell, so the step is then proposed again after the longer pause.
 */
const failedMs = { asking: 1000, proposing: 60_000 };

const query: NewFieldsQuery = { kind: "new-fields", isForSteps: true, isForFailure: true };

/**
 * Proposes the steps of a definition that its group has not run. While a member lacks a step, the replica refuses
 * it at once, so each call tries again. That way, a step comes before the first command that is deployed with it.
 * A step that is refused or fails holds up no call.
 */
export class StepRunner {
  /** Which step has failed, and why, as of the last attempt. */
  failure: string | undefined;
  readonly #steps: readonly Step[];
  readonly #replica: Replica<ReplicatedQuery, unknown>;
  readonly #clock: Clock;
  /** What the replica has said, until a proposal may have changed that. */
  #answer: StepsAnswer | number | undefined;
  #retryAtMs: number;
  #running: Promise<void> | undefined;

  constructor(steps: readonly Step[], replica: Replica<ReplicatedQuery, unknown>, clock: Clock) {
    this.#steps = steps;
    this.#replica = replica;
    this.#clock = clock;
    this.#retryAtMs = steps.length === 0 ? Infinity : -Infinity;
  }

  /** What the call of `scope` must wait for, if anything. Rejects only with "not-applied". */
  before(scope: Scope): Promise<void> | undefined {
    if (this.#retryAtMs === Infinity || this.#clock.now() < this.#retryAtMs) return undefined;
    this.#running ??= this.#run().finally(() => (this.#running = undefined));
    return scope.wait("the schema: is a majority of the group running?", this.#running);
  }

  async #run(): Promise<void> {
    const scope = new Scope(this.#clock, undefined, attemptMs);
    try {
      await scope.retry(() => this.#attempt(scope), { firstMs: 20, longestMs: 500 });
    } catch (error) {
      if (!hasCode(error, "unsupported_version")) throwNotApplied(error);
    }
  }

  async #attempt(scope: Scope): Promise<void> {
    // The read waits for the whole log, so no step is added to one that this replica cannot apply.
    const answer = this.#answer ?? (await this.#ask(scope));
    const known: StepsAnswer = typeof answer === "number" ? { doneCount: answer } : answer;
    this.#answer = undefined;
    for (const step of this.#steps.slice(known.doneCount)) {
      const failure = known.failure?.name === step.name ? known.failure : undefined;
      let reason = known.isRetryDue === true ? undefined : failure?.reason;
      try {
        reason ??= await this.#propose(step, failure?.index, scope);
      } catch (error) {
        // Each call during a deploy is refused in this way, and need not ask again.
        if (hasCode(error, "unsupported_version") && step === this.#steps[known.doneCount]) {
          this.#answer = answer;
        }
        throw error;
      }
      if (reason === undefined) continue;
      this.failure = `${step.name} has failed, and has changed nothing: ${reason}`;
      this.#retryAtMs =
        this.#clock.now() + (typeof answer === "number" ? failedMs.proposing : failedMs.asking);
      return;
    }
    [this.failure, this.#retryAtMs] = [undefined, Infinity];
  }

  async #ask(scope: Scope): Promise<StepsAnswer | number> {
    const { answer } = await this.#replica.read(query, { timeoutMs: scope.leftMs });
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- a replica of any version gives one of these
    return answer as StepsAnswer | number;
  }

  /** Resolves with the reason if `step` fails. `after` is the entry at which it has last failed, if it has. */
  async #propose(
    { name, sql }: Step,
    after: number | undefined,
    scope: Scope,
  ): Promise<string | undefined> {
    const args = after === undefined ? [sql] : [sql, after];
    const command = encodeTypedCommand({ name, args, fields: undefined });
    const { result } = await this.#replica.propose(command, { timeoutMs: scope.leftMs });
    const { isThrown, value } = decodeTypedResult(result, new Map());
    return isThrown ? messageOf(value) : undefined;
  }
}
