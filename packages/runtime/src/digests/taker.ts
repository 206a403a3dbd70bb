import type { LogIndex, Term } from "@quorate/core";
import { digestBytesMax, type StateDigest } from "@quorate/wire";
import type { Clock } from "../api/ports.ts";
import type { StateMachine } from "../api/state-machine.ts";
import type { CompleteDigestOptions } from "../options/digests.ts";
import { runsInBackground } from "../state/background-digest.ts";
import { closeWaitMs } from "../state/close-wait.ts";
import { Scope } from "../time/scope.ts";
import { DigestBudget, DigestSchedule } from "./schedule.ts";

/** What digests are made from, and how often. */
export interface DigestTakerOptions extends CompleteDigestOptions {
  readonly stateMachine: Pick<StateMachine<never, unknown>, "digest">;
  readonly clock: Clock;
  /** The budget of the host, if this replica is on one. */
  readonly digestBudget?: DigestBudget | undefined;
}

/** Who is told what has become of a digest. */
export interface DigestTakerDeps {
  onTaken(digest: StateDigest): void;
  /** The state machine has thrown, or has returned something other than a digest. */
  onFailed(error: unknown): void;
  /** Runs `work`, which the state machine has delayed, as a separate event. */
  resume(work: () => void): void;
}

/**
 * Gets digests from the state machine, one at a time. With an explicit `digestEveryCount` it takes one at
 * every agreed index, and otherwise at those for which there is time.
 */
export class DigestTaker {
  readonly #options: DigestTakerOptions;
  readonly #deps: DigestTakerDeps;
  /** Undefined if no index may be left out. */
  readonly #schedule: DigestSchedule | undefined;
  /** Settles when the digest that runs in the background has been reported; never rejects. */
  #background: Promise<void> | undefined;
  #isStopped = false;

  constructor(options: DigestTakerOptions, deps: DigestTakerDeps) {
    this.#options = options;
    this.#deps = deps;
    const { skipsSlowDigests, digestBudget = new DigestBudget() } = options;
    this.#schedule = skipsSlowDigests === true ? new DigestSchedule(digestBudget) : undefined;
  }

  /** The state is at an agreed index. It must stay there until the returned promise, if any, resolves. */
  take(index: LogIndex, term: Term): void | Promise<void> {
    const { stateMachine, clock } = this.#options;
    if (this.#isStopped) return;
    if (this.#background !== undefined) {
      if (this.#schedule !== undefined) return;
      return this.#background.then(() => this.take(index, term));
    }
    if (this.#schedule?.isDue(index, clock.now()) === false) return;
    const computing = this.#compute(index, term);
    if (computing === undefined || !runsInBackground(stateMachine.digest)) return computing;
    this.#background = computing.then(() => void (this.#background = undefined));
    // The digest of a small state ends within this turn. Without the wait, it would still be running at
    // the next agreed index in the same batch, which would be left out.
    return Promise.race([this.#background, new Promise<void>((resolve) => clock.defer(resolve))]);
  }

  /** Takes no more digests. Resolves when none is left running in the background. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    if (this.#background === undefined) return;
    await new Scope(this.#options.clock).within(closeWaitMs, this.#background);
  }

  #compute(index: LogIndex, term: Term): undefined | Promise<void> {
    const { stateMachine, clock } = this.#options;
    const deps = this.#deps;
    const beganAt = clock.now();
    const onGiven = (given: unknown): void => {
      this.#schedule?.onTaken(index, beganAt, clock.now());
      // Not `slice`: a Buffer's `slice` shares its memory.
      if (isDigest(given)) deps.onTaken({ index, term, digest: new Uint8Array(given) });
      else deps.onFailed(notADigest());
    };
    let digest: unknown;
    try {
      digest = stateMachine.digest?.();
    } catch (error) {
      deps.onFailed(error);
      return undefined;
    }
    if (digest instanceof Uint8Array) {
      onGiven(digest);
      return undefined;
    }
    return Promise.resolve(digest).then(
      (given) => deps.resume(() => onGiven(given)),
      (error: unknown) => deps.resume(() => deps.onFailed(error)),
    );
  }
}

function notADigest(): TypeError {
  return new TypeError(`digest must return a Uint8Array of 1 to ${digestBytesMax} bytes`);
}

function isDigest(given: unknown): given is Uint8Array {
  return given instanceof Uint8Array && given.length > 0 && given.length <= digestBytesMax;
}
