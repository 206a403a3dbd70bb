import type { LogIndex, Term } from "@quorate/core";
import { digestBytesMax, type StateDigest } from "@quorate/wire";
import { damageOf, failureOf } from "../api/failure.ts";
import type { StateMachine } from "../api/state-machine.ts";
import type { ComponentsWith } from "../base/components.ts";
import { runsInBackground } from "../state/background-digest.ts";
import { closeWaitMs } from "../state/close-wait.ts";
import { Scope } from "../time/scope.ts";
import { DigestBudget, DigestSchedule } from "./schedule.ts";

/** Why a digest is taken: all members agree on its index, or `DigestTimer` has chosen it in one of its two ways. */
export type Occasion = "agreed" | "in-passing" | "at-rest";

/**
 * Gets digests from the state machine, one at a time. With an explicit `digestEveryCount` it takes one at
 * every agreed index, and otherwise at those for which there is time. Digests by time always keep to the budget.
 */
export class DigestTaker {
  readonly #components: ComponentsWith<never>;
  readonly #onTaken: (digest: StateDigest) => void;
  readonly #schedule: DigestSchedule;
  /** Settles when the digest that runs in the background has been reported; never rejects. */
  #background: Promise<void> | undefined;
  #isStopped = false;

  constructor(components: ComponentsWith<never>, onTaken: (digest: StateDigest) => void) {
    this.#components = components;
    this.#onTaken = onTaken;
    this.#schedule = new DigestSchedule(components.options.digestBudget ?? new DigestBudget());
  }

  /** Returns for how long the budget keeps a state at rest from being offered to `take`, in milliseconds. */
  waitMs(): number {
    return this.#background === undefined ? this.#schedule.waitMs(this.#components.clock.now()) : 0;
  }

  /** The state is at `index`. It must stay there until the returned promise, if any, resolves. */
  take(index: LogIndex, term: Term, occasion: Occasion): void | Promise<void> {
    const { clock } = this.#components;
    if (this.#isStopped) return;
    const isDemanded = occasion === "agreed" && this.#components.options.skipsSlowDigests !== true;
    if (this.#background !== undefined) {
      return isDemanded ? this.#background.then(() => this.take(index, term, occasion)) : undefined;
    }
    const schedule = isDemanded ? undefined : this.#schedule;
    const isTimed = occasion === "in-passing";
    if (occasion !== "at-rest" && schedule?.isDue(index, clock.now(), isTimed) === false) return;
    const computing = this.#compute(index, term, schedule);
    if (computing === undefined || !this.#runsInBackground()) return computing;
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

  #compute(
    index: LogIndex,
    term: Term,
    schedule: DigestSchedule | undefined,
  ): undefined | Promise<void> {
    const { loop, clock } = this.#components;
    const beganAt = clock.now();
    schedule?.onBegun(beganAt);
    const onGiven = (given: unknown): void => {
      schedule?.onTaken(index, beganAt, clock.now());
      if (given === undefined && this.#runsInBackground()) return;
      // Not `slice`: a Buffer's `slice` shares its memory.
      if (isDigest(given)) this.#onTaken({ index, term, digest: new Uint8Array(given) });
      else this.#fail(notADigest());
    };
    let digest: unknown;
    try {
      digest = this.#components.options.stateMachine.digest?.();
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

  #runsInBackground(): boolean {
    const machine: Pick<StateMachine<never, unknown>, "digest"> = this.#components.options
      .stateMachine;
    return runsInBackground(machine.digest);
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
