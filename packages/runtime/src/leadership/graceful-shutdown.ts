import type { ComponentsWith } from "../base/components.ts";
import { Scope } from "../time/scope.ts";

type UsedComponents = ComponentsWith<"calls" | "leadership">;

/**
 * Drains a leader before it closes: first another node takes over, then the calls that this one has accepted
 * are answered, both for its own users and for those of other replicas. No other call is accepted meanwhile.
 */
export class GracefulShutdown {
  readonly #components: UsedComponents;
  #end: (() => void) | undefined;

  constructor(components: UsedComponents) {
    this.#components = components;
  }

  /** Whether all that remains is to wait for answers. */
  get isWaiting(): boolean {
    return this.#end !== undefined;
  }

  /** Resolves when it is over, after at most `timeoutMs` milliseconds; undefined if it is not needed. */
  begin(timeoutMs: number): Promise<void> | undefined {
    const { clock, leadership } = this.#components;
    const deadlineAt = clock.now() + timeoutMs;
    return leadership.own.handOver(timeoutMs)?.then(() => this.#wait(deadlineAt - clock.now()));
  }

  /** Call this when calls may have settled. */
  observe(): void {
    if (this.#end !== undefined && this.#components.calls.count === 0) this.#end();
  }

  #wait(timeoutMs: number): Promise<void> {
    return new Scope(this.#components.clock).within<void>(Math.max(0, timeoutMs), (resolve) => {
      this.#end = resolve;
      this.observe();
      return () => (this.#end = undefined);
    });
  }
}
