import { expected, RaftError } from "@quorate/core";
import {
  type CallOptions,
  checkCallOptions,
  type Clock,
  type StopSignal,
  whenAborted,
} from "@quorate/runtime";
import type { Catalog } from "../catalog/catalog.ts";
import type { Change } from "../catalog/changes.ts";

/** What a call to a host works with. */
export interface CallDeps {
  readonly catalog: Catalog;
  readonly clock: Clock;
  readonly electionMs: number;
  /** Aborted when the host ends. */
  readonly signal: StopSignal;
}

/** Hosts start at different times, and copies take a while to move. */
const timeoutMsDefault = 60_000;

const noMajority = "a majority of the hosts: start them, or add this one if it was started to join";

/** One call to a host: all its steps have one deadline and one signal, and end when the host does. */
export class HostCall {
  readonly #deps: CallDeps;
  readonly #options: CallOptions;
  readonly #timeoutMs: number;
  readonly #endMs: number;
  /** Whether something may have happened. */
  #isTouched = false;

  /** Throws `invalid_argument`, `aborted` or `closed`. */
  constructor(deps: CallDeps, options: CallOptions) {
    const refusal = checkCallOptions(options);
    if (refusal !== undefined) throw refusal;
    this.#deps = deps;
    this.#options = options;
    this.#timeoutMs = options.timeoutMs ?? timeoutMsDefault;
    this.#endMs = deps.clock.now() + this.#timeoutMs;
    this.checkOpen();
  }

  /** The options of the next step. */
  get left(): CallOptions & { readonly timeoutMs: number } {
    const timeoutMs = Math.max(1, this.#endMs - this.#deps.clock.now());
    return { signal: this.#options.signal, timeoutMs: Math.min(timeoutMs, this.#timeoutMs) };
  }

  /** Throws if the host has ended. */
  checkOpen(): void {
    if (this.#deps.signal.aborted) throw this.#closed();
  }

  /** Catches up with the catalog, however long that takes. */
  async catchUp(): Promise<void> {
    const { catalog, electionMs } = this.#deps;
    while (!(await catalog.catchUp(this.left))) await this.pause(electionMs / 10, noMajority);
  }

  /** Changes the catalog, and resolves once all of `changes` are applied here. */
  async submit(...changes: readonly Change[]): Promise<void> {
    let isWanted = true;
    this.checkOpen();
    this.#isTouched = true;
    await this.#wait(
      () => noMajority,
      (done) => {
        const { catalog } = this.#deps;
        void Promise.all(changes.map((change) => catalog.submit(change, () => isWanted))).then(
          done,
        );
        return () => (isWanted = false);
      },
    );
  }

  /** Waits until `holds`, which can change only when `source` says so. `what` says what is missing. */
  async until(
    source: { onChange(listener: () => void): () => void },
    holds: () => boolean,
    what: () => string = () => noMajority,
  ): Promise<void> {
    if (!holds()) await this.#wait(what, (done) => source.onChange(() => holds() && done()));
  }

  /** Waits for `work` no longer than the call may last. The call succeeds without it, and it goes on. */
  async allowFor(work: Promise<unknown>): Promise<void> {
    await this.#wait(
      () => "its own disk",
      (done) => {
        void work.then(done, done);
        return () => {};
      },
    ).catch(expected);
  }

  /** Waits before another attempt at `what`. */
  pause(ms: number, what: string): Promise<void> {
    return this.#wait(
      () => what,
      (done) => {
        const timer = this.#deps.clock.setTimer(ms, done);
        return () => timer.cancel();
      },
    );
  }

  /** `begin` returns what ends its waiting. */
  async #wait(what: () => string, begin: (done: () => void) => () => unknown): Promise<void> {
    const { clock, signal: hostSignal } = this.#deps;
    const { signal } = this.#options;
    const outcome = this.#isTouched ? "unknown" : "not-applied";
    const ends: (() => unknown)[] = [];
    this.checkOpen();
    try {
      await new Promise<void>((resolve, reject) => {
        const timer = clock.setTimer(Math.max(0, this.#endMs - clock.now()), () => {
          const code = this.#isTouched ? "deadline_exceeded" : "unavailable";
          reject(new RaftError(code, `waited ${this.#timeoutMs} ms for ${what()}`));
        });
        const abort = (): void => {
          const options = { outcome, cause: signal?.reason } as const;
          reject(new RaftError("aborted", "the call was aborted", options));
        };
        ends.push(() => timer.cancel());
        ends.push(whenAborted(hostSignal, () => reject(this.#closed())));
        if (signal !== undefined) ends.push(whenAborted(signal, abort));
        if (signal?.aborted === true) abort();
        else ends.push(begin(resolve));
      });
    } finally {
      for (const end of ends) end();
    }
  }

  #closed(): RaftError {
    return new RaftError(this.#isTouched ? "stopped" : "closed", "the host is closed");
  }
}
