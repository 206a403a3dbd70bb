import type { CallOptions } from "../api/replica.ts";
import { Scope } from "../time/scope.ts";
import { type Attempted, type AttemptsDeps, submit, type Submitter } from "./submission.ts";

/** How long a call may continue. */
interface CallBudget {
  /** When the call must end, on the clock of the session. */
  readonly deadline: number;
  readonly signal: CallOptions["signal"];
}

/** Proposes commands that may end up in the log more than once. Only released programs use this class. */
export class Attempts {
  readonly #submitter: Submitter;

  constructor({ replica, clock, retryMs }: AttemptsDeps) {
    this.#submitter = {
      replica,
      clock,
      retryMs,
      handOver: (command, options) => replica.propose(command, options),
    };
  }

  /** Proposes what `encode` returns, calling it again for each attempt, until an attempt is answered. */
  make(encode: () => Uint8Array, { deadline, signal }: CallBudget): Promise<Attempted> {
    return submit(this.#submitter, encode, this.#scopeUntil(deadline, signal));
  }

  /** Resolves when it is time for another attempt, or at the deadline. */
  pause({ deadline }: CallBudget): Promise<void> {
    return this.#scopeUntil(deadline).sleep(this.#submitter.retryMs);
  }

  #scopeUntil(deadline: number, signal?: CallOptions["signal"]): Scope {
    const { clock } = this.#submitter;
    return new Scope(clock, signal, Math.max(1, deadline - clock.now()));
  }
}
