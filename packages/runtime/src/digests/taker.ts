import type { LogIndex, Term } from "@quorate/core";
import { digestBytesMax, type StateDigest } from "@quorate/wire";
import { damageOf, failureOf } from "../api/failure.ts";
import type { StateMachine } from "../api/state-machine.ts";
import type { ComponentsWith } from "../base/components.ts";
import { runsInBackground } from "../state/background-digest.ts";
import { closeWaitMs } from "../state/close-wait.ts";
import { Scope } from "../time/scope.ts";
import { DigestBudget, DigestSchedule } from "./schedule.ts";

/**
 * Gets digests from the state machine, one at a time. With an explicit `digestEveryCount` it takes one at
 * every agreed index, and otherwise at those for which there is time.
 */
export class DigestTaker {
  readonly #components: ComponentsWith<never>;
  readonly #onTaken: (digest: StateDigest) => void;
  /** Undefined if no index may be left out. */
  readonly #schedule: DigestSchedule | undefined;
  /** Settles when the digest that runs in the background has been reported; never rejects. */
  #background: Promise<void> | undefined;
  #isStopped = false;

  constructor(components: ComponentsWith<never>, onTaken: (digest: StateDigest) => void) {
    this.#components = components;
    this.#onTaken = onTaken;
    const { skipsSlowDigests, digestBudget = new DigestBudget() } = components.options;
    this.#schedule = skipsSlowDigests === true ? new DigestSchedule(digestBudget) : undefined;
  }

  /** The state is at an agreed index. It must stay there until the returned promise, if any, resolves. */
  take(index: LogIndex, term: Term): void | Promise<void> {
    const { clock } = this.#components;
    const stateMachine: Pick<StateMachine<never, unknown>, "digest"> = this.#components.options
      .stateMachine;
    if (this.#isStopped) return;
    if (this.#background !== undefined) {
      if (this.#schedule !== undefined) return;
      return this.#background.then(() => this.take(index, term));
    }
    if (this.#schedule?.isDue(index, clock.now()) === false) return;
    const computing = this.#compute(index, term);
    if (computing === undefined || !runsInBackground(stateMachine.digest)) return computing;
    this.#background = computing.then(() => void (this.#background = undefined));
    // The digest of a small state ends within this iteration of the event loop. Without the wait, it would still be
    // running at the next agreed index in the same batch, which would be left out.
    return Promise.race([this.#background, new Promise<void>((resolve) => clock.defer(resolve))]);
  }

  /** Takes no more digests. Resolves when none is left running in the background. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    if (this.#background === undefined) return;
    await new Scope(this.#components.clock).within(closeWaitMs, this.#background);
  }

  #compute(index: LogIndex, term: Term): undefined | Promise<void> {
    const { stateMachine, clock } = this.#components.options;
    const { loop } = this.#components;
    const beganAt = clock.now();
    const onGiven = (given: unknown): void => {
      if (given === undefined && runsInBackground(stateMachine.digest)) return;
      this.#schedule?.onTaken(index, beganAt, clock.now());
      // Not `slice`: a Buffer's `slice` shares its memory.
      if (isDigest(given)) this.#onTaken({ index, term, digest: new Uint8Array(given) });
      else this.#fail(notADigest());
    };
    let digest: unknown;
    try {
      digest = stateMachine.digest?.();
    } catch (error) {
      this.#fail(error);
      return undefined;
    }
    if (digest instanceof Uint8Array) {
      onGiven(digest);
      return undefined;
    }
    return Promise.resolve(digest).then(
      (given) => loop.resume(() => onGiven(given)),
      (error: unknown) => loop.resume(() => this.#fail(error)),
    );
  }

  #fail(error: unknown): void {
    if (this.#isStopped) return;
    this.#components.loop.fail(damageOf(error) ?? failureOf("state_machine_failed", error));
  }
}

function notADigest(): TypeError {
  return new TypeError(`digest must return a Uint8Array of 1 to ${digestBytesMax} bytes`);
}

function isDigest(given: unknown): given is Uint8Array {
  return given instanceof Uint8Array && given.length > 0 && given.length <= digestBytesMax;
}
