import { type ErrorCode, isErrorCode, RaftError } from "@quorate/core";

/** The calls of a store that hooks see. */
export type CallName =
  | "get"
  | "put"
  | "expire"
  | "delete"
  | "update"
  | "increment"
  | "rateLimit"
  | "refundRateLimit"
  | "list"
  | "count"
  | "transaction"
  | "mirror"
  | "lease"
  | "compact"
  | "limitHistory"
  | "lock"
  | "tryLock"
  | "withLock"
  | "join"
  | "members"
  | "jobs"
  | "job"
  | "runJob"
  | "pauseJob"
  | "resumeJob"
  | "forgetJob"
  | "locks"
  | "leaders"
  | "presence"
  | "leases";

/** Where the calls of a store go, as far as it knows without asking. */
export interface Place {
  readonly clusterId?: string | undefined;
  /** The host, or the data directory, of the member that a client uses at the moment. */
  readonly address?: string;
  readonly port?: number;
}

/** Is told an error that has come from the application's own function, and not from the store. */
export type NoteOwnError = (error: unknown) => void;

/** Something that a store does for the application. It has no key, no value, and no name of a lock. */
export type Observed =
  /** A call that the application has made, such as `put`. */
  | {
      readonly kind: "call";
      readonly name: CallName;
      readonly place?: (() => Place) | undefined;
      /** Only a call that runs a function of the application's has this: what that function has thrown. */
      readonly ownErrors?: ReadonlySet<unknown>;
    }
  /** The time until a call of `lock` or `withLock` has the lock. */
  | { readonly kind: "lock-wait" }
  /** The time for which a lock is held. It fails if the lock is lost, or if the work under it fails. */
  | { readonly kind: "lock-held" }
  /** One attempt at a slot of a job. */
  | { readonly kind: "run"; readonly job: string; readonly slot: number; readonly attempt: number };

/**
 * Observes `work`, on the caller's thread and in its asynchronous context. A hook calls `work` exactly once,
 * and before it returns, since writes take effect in the order of their calls. Its promise settles as that
 * of `work` does.
 */
export type Hook = <T>(observed: Observed, work: () => Promise<T>) => Promise<T>;

type Purpose = "spans" | "metrics";

/** The property of a store that holds its `Hooks`. All loaded instances of the library use the same symbol. */
export const hooksKey: unique symbol = Symbol.for("quorate.hooks");

/** The hooks of one store, which all its views share. Without any, work is simply called. */
export class Hooks {
  /** The names of the jobs that the store has scheduled, and not stopped. */
  readonly jobNames: Set<string> = new Set();
  place: (() => Place) | undefined;
  /** Whether the store has been closed. */
  isClosed = false;
  readonly #byPurpose = new Map<Purpose, Hook>();
  /** All hooks as one. */
  #hook: Hook | undefined;

  get isEmpty(): boolean {
    return this.#hook === undefined;
  }

  has(purpose: Purpose): boolean {
    return this.#byPurpose.has(purpose);
  }

  /** Lets `hook` observe all that begins from now on, in place of the earlier hook for `purpose`. */
  set(purpose: Purpose, hook: Hook): void {
    this.#hook = [...this.#byPurpose.set(purpose, hook).values()].reduce(
      (outer, inner) => (observed, work) => outer(observed, () => inner(observed, work)),
    );
  }

  around<T>(observed: Observed, work: () => Promise<T>): Promise<T> {
    return this.#hook === undefined ? work() : this.#hook(observed, work);
  }

  call<T>(name: CallName, work: () => Promise<T>): Promise<T> {
    if (this.#hook === undefined) return work();
    return this.#hook({ kind: "call", name, place: this.place }, work);
  }

  /** Makes a call that runs a function of the application's. `work` gets `note` only if it is observed. */
  callWithFunction<T>(name: CallName, work: (note?: NoteOwnError) => Promise<T>): Promise<T> {
    if (this.#hook === undefined) return work();
    const ownErrors = new Set<unknown>();
    return this.#hook({ kind: "call", name, ownErrors }, () =>
      work((error) => ownErrors.add(error)),
    );
  }

  /** Hides the calls that `step` makes before it returns, since they are part of a call that is observed. */
  without<T>(step: () => T): T {
    const hook = this.#hook;
    this.#hook = undefined;
    try {
      return step();
    } finally {
      this.#hook = hook;
    }
  }
}

/** Gives `store` its hooks, in a property that a proxy passes on, and that is never printed. */
export function setHooks(store: object, hooks: Hooks): void {
  Object.defineProperty(store, hooksKey, { value: hooks, configurable: true });
}

/** Returns the hooks of `store`. A fake has none, and gets new hooks, which observe nothing. */
export function hooksOf(store: object & { readonly [hooksKey]?: Hooks | undefined }): Hooks {
  return store[hooksKey] ?? new Hooks();
}

/** Returns the code of an error of Quorate. The application may throw anything, even a code of its own. */
export function codeOf(error: unknown): ErrorCode | undefined {
  return error instanceof RaftError && isErrorCode(error.code) ? error.code : undefined;
}

/** Whether a call has only passed on what the application's own function has thrown. */
export function isOwnError(observed: Observed, error: unknown): boolean {
  return observed.kind === "call" && observed.ownErrors?.has(error) === true;
}

/** Says whether a call of `rateLimit` was allowed. An adapter does not always know the limit. */
export function decisionOf(observed: Observed, result: unknown): "allowed" | "refused" | undefined {
  const isLimit = observed.kind === "call" && observed.name === "rateLimit";
  const allowed: unknown = isLimit ? Reflect.get(Object(result), "allowed") : undefined;
  if (allowed === undefined) return undefined;
  return allowed === true ? "allowed" : "refused";
}
