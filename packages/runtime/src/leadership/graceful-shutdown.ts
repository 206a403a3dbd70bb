import { Scope } from "../time/scope.ts";
import type { Leadership } from "./leadership.ts";
import type { Clock } from "../api/ports.ts";

/** What a graceful shutdown works with. */
export interface GracefulShutdownDeps {
  readonly clock: Clock;
  readonly leadership: Pick<Leadership, "handOver">;
  /** How many calls are pending. */
  pendingCount(): number;
}

/**
 * Closes a leader in good order: first another node takes over, then the calls that it has accepted are
 * answered, both for its own users and for those of other replicas. No other call is accepted meanwhile.
 */
export class GracefulShutdown {
  readonly #deps: GracefulShutdownDeps;
  #end: (() => void) | undefined;

  constructor(deps: GracefulShutdownDeps) {
    this.#deps = deps;
  }

  /** Whether all that remains is to wait for answers. */
  get isWaiting(): boolean {
    return this.#end !== undefined;
  }

  /** Resolves when it is over, after at most `timeoutMs` milliseconds; undefined if it is not needed. */
  begin(timeoutMs: number): Promise<void> | undefined {
    const { clock, leadership } = this.#deps;
    const deadlineAt = clock.now() + timeoutMs;
    return leadership.handOver(timeoutMs)?.then(() => this.#wait(deadlineAt - clock.now()));
  }

  /** Call this when calls may have settled. */
  observe(): void {
    if (this.#end !== undefined && this.#deps.pendingCount() === 0) this.#end();
  }

  #wait(timeoutMs: number): Promise<void> {
    return new Scope(this.#deps.clock).within<void>(Math.max(0, timeoutMs), (resolve) => {
      this.#end = resolve;
      this.observe();
      return () => (this.#end = undefined);
    });
  }
}
