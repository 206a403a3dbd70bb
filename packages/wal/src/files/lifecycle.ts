import { RaftError } from "@quorate/core";
import { FatalDiskError, isPassingDiskError } from "./failure.ts";

type State =
  | { readonly kind: "open" }
  | { readonly kind: "failed"; readonly error: RaftError }
  | { readonly kind: "closed" };

/** Whether something that writes to the disk accepts work. Failed and closed are final. */
export class Lifecycle {
  readonly #noun: string;
  #state: State = { kind: "open" };

  /** `noun` is what error messages call it. */
  constructor(noun: string) {
    this.#noun = noun;
  }

  get isOpen(): boolean {
    return this.#state.kind === "open";
  }

  get isClosed(): boolean {
    return this.#state.kind === "closed";
  }

  /** Throws `storage_failed` after `fail`, and `closed` after `close`. */
  check(): void {
    if (this.#state.kind === "failed") throw this.#state.error;
    if (this.#state.kind === "closed") throw this.closed();
  }

  /** Ends it after a failure, and returns the error: every later call gets that of the first failure. */
  fail(error: unknown, what: string): RaftError {
    if (this.#state.kind === "failed") return this.#state.error;
    const failure = new FatalDiskError(error, what);
    if (this.#state.kind === "open") this.#state = { kind: "failed", error: failure };
    return failure;
  }

  /** Like `fail`, but a transient error of the disk ends nothing, and is returned as it is. */
  failUnlessPassing(error: unknown, what: string): RaftError {
    return isPassingDiskError(error) ? error : this.fail(error, what);
  }

  /** Closes it. Closing it again does nothing. */
  close(): void {
    this.#state = { kind: "closed" };
  }

  /** The error for calls after `close`. */
  closed(): RaftError {
    return new RaftError("closed", `${this.#noun} is closed`);
  }
}
