import { AsyncLocalStorage } from "node:async_hooks";
import { format } from "node:util";
import { onTestFinished, vi } from "vitest";

/** What a function does wrong. One that `hangs` is only slow in the end, since the test lets it go on. */
export type Fault = "blocks" | "hangs" | "throws" | "rejects";

/** Who runs some code: the one who opens a store or replica, gives it a function, calls it, or is nearby. */
export type Tenant = "start" | "registration" | "call" | "stranger";

/** Something that has been given the function under test. */
export interface Scene {
  /** Makes a call that leads to the function. */
  act(): Promise<unknown>;
  /** Makes another call, which does not need the function. */
  serve?(options?: { timeoutMs: number }): Promise<unknown>;
  hasStopped?(): boolean;
}

/** Opens a scene for the function `trial.name`. */
export type Stage = (trial: Trial) => Promise<Scene>;

/** The message of the error that the function throws. */
export const bug = "a bug of the user's";

/** Lets one function misbehave once, and records where it runs and what the user is told. */
export class Trial {
  readonly name: string;
  /** The tenant of each call of the function. */
  readonly tenants: (Tenant | undefined)[] = [];
  /** What was given to `onError`, or printed. */
  readonly warnings: string[] = [];
  /** How often the function was called since `arm`. */
  callCount = 0;
  readonly #storage = new AsyncLocalStorage<Tenant>();
  readonly #endings: (() => unknown)[] = [];
  #fault: Fault | undefined;
  #release: (() => void) | undefined;

  constructor(name: string) {
    this.name = name;
    const spies = [
      vi.spyOn(console, "error").mockImplementation(this.onError),
      vi.spyOn(process, "emitWarning").mockImplementation(this.onError),
    ];
    onTestFinished(async () => {
      this.release();
      for (const end of this.#endings.toReversed()) await end();
      for (const spy of spies) spy.mockRestore();
      this.#storage.disable();
    });
  }

  readonly onError = (...parts: unknown[]): void => void this.warnings.push(format(...parts));

  as<Result>(tenant: Tenant, work: () => Result): Result {
    return this.#storage.run(tenant, work);
  }

  /** Closes `opened` at the end of the test. */
  own<Opened extends { close(): unknown }>(opened: Opened): Opened {
    this.#endings.push(() => opened.close());
    return opened;
  }

  /** Lets the next call of the function have `fault`. */
  arm(fault: Fault): void {
    this.#fault = fault;
    this.callCount = 0;
  }

  /** Lets a call that hangs go on. */
  release(): void {
    this.#release?.();
  }

  /** Returns `sound`, with the fault if it is the function under test. */
  fn<Args extends unknown[], Result>(
    name: string,
    sound: (...args: Args) => Result,
  ): (...args: Args) => Result {
    if (name !== this.name) return sound;
    return (...args) => this.#call(() => sound(...args)) as Result;
  }

  listener(name: string): () => void {
    return this.fn(name, () => {});
  }

  #call(sound: () => unknown): unknown {
    const fault = this.#fault;
    this.#fault = undefined;
    this.callCount++;
    this.tenants.push(this.#storage.getStore());
    if (fault === "throws") throw new Error(bug);
    if (fault === "rejects") return Promise.reject(new Error(bug));
    if (fault === "hangs") {
      return new Promise<void>((resolve) => (this.#release = resolve)).then(sound);
    }
    if (fault === "blocks") Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 30);
    return sound();
  }
}
