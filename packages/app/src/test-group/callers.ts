import { AsyncLocalStorage } from "node:async_hooks";
import { ignoreError, RaftError, shown } from "@quorate/core";
import { type AbortSignalLike, whenAborted } from "@quorate/runtime";
import type { Driver, Work } from "./driver.ts";
import type { TestProcess } from "./process.ts";

type Method = (...given: unknown[]) => unknown;

/** A function of the user's that a store has called. */
interface Flow extends Work {
  /** Whether it is part of a job or a lead, which no test awaits. Then its calls move no time. */
  readonly isBackground: boolean;
  /** The function whose call waits for this one, and so for all that this one waits for. */
  readonly caller: Flow | undefined;
}

/**
 * Tracks when a call waits for the group. A call such as `update` alternates between that and running a
 * function of the user's.
 */
interface GroupWait {
  /** Notes that the call now waits for the group, unless the call has settled. */
  begin(): void;
  end(): void;
  onSettled(): void;
  /** Rejects if it is stuck. */
  readonly stuck: Promise<never>;
}

/**
 * The methods that wait for the group, on the objects that a store hands out, such as locks, jobs
 * and lists.
 */
const handleMethods = ["release", "leave", "revoke", "stop", "toArray", Symbol.asyncDispose];

/** Tells the driver when the user's code waits for the group, and when the group waits for that code. */
export class Callers {
  readonly #driver: Driver;
  readonly #storage = new AsyncLocalStorage<Flow>();

  constructor(driver: Driver) {
    this.#driver = driver;
  }

  /** The process in whose job, lock or lead the running code is. */
  get process(): TestProcess | undefined {
    return this.#storage.getStore()?.process;
  }

  /** Lets time pass for the running code, until `passing` has settled. */
  waitFor(passing: Promise<void>): Promise<void> {
    return passing.finally(this.#wait(this.#storage.getStore()));
  }

  /** Lets `call` to the replica of `process` move the time, if it has to. */
  attend<T>(process: TestProcess, call: Promise<T>): Promise<T> {
    return this.#settle(process, this.#newGroupWait(process), call);
  }

  /** Calls a method of `store`, which is a view of that of `process`. */
  call(
    process: TestProcess,
    store: unknown,
    name: PropertyKey,
    given: readonly unknown[],
  ): unknown {
    const invoke = (all: readonly unknown[]): unknown => callOn(store, name, all);
    const [first, second, third] = given;
    if (name === "schedule" && isMethod(third)) {
      const work = this.#asWork(process, `job ${shown(second)}`, "schedule", third);
      return this.#adopt(process, invoke(given.with(2, work)));
    }
    const timeoutMs = propertyOf(given.at(-1), "timeoutMs");
    const isLock = name === "lock" || name === "withLock";
    const groupWait = this.#newGroupWait(process, {
      // These may wait for ever, by design.
      isEndless: name === "lead" || (isLock && timeoutMs === Infinity),
      lockTimeoutMs: isLock ? (typeof timeoutMs === "number" ? timeoutMs : Infinity) : undefined,
    });
    if (!isMethod(second) || !(name === "lead" || name === "withLock" || name === "update")) {
      return this.#follow(process, groupWait, invoke(given), name === "watch");
    }
    const subject = `the function of ${name}(${shown(first)})`;
    const work = this.#asWork(process, subject, name, second);
    const outsideGroupWait: Method = async (...all) => {
      groupWait.end();
      try {
        return await work(...all);
      } finally {
        groupWait.begin();
      }
    };
    return this.#settle(
      process,
      groupWait,
      Promise.resolve(invoke(given.with(1, outsideGroupWait))),
    );
  }

  /** Returns `result`, or if that is a promise, one that may move the time. */
  #follow(process: TestProcess, groupWait: GroupWait, result: unknown, isWatch = false): unknown {
    if (!isPromise(result)) return this.#adopt(process, result, isWatch);
    const adopted = result.then((value) => this.#adopt(process, value));
    const settled = this.#settle(process, groupWait, adopted);
    // That of `members` has a method, whose caller need not await it.
    const watch = propertyOf(result, "watch");
    if (watch === undefined) return settled;
    settled.catch(ignoreError);
    return Object.assign(settled, { watch });
  }

  #settle<T>(process: TestProcess, groupWait: GroupWait, call: Promise<T>): Promise<T> {
    groupWait.begin();
    const settled: Promise<T> = Promise.race([call, groupWait.stuck]).finally(() => {
      groupWait.onSettled();
      // A process that has crashed has no unhandled rejections.
      if (process.hasCrashed) settled.catch(ignoreError);
    });
    return settled;
  }

  /**
   * Follows the calls of a lock, a lease, a job, a list or a watch, too. The next change of a watch may never
   * come, so waiting for it moves no time.
   */
  #adopt(process: TestProcess, handle: unknown, isWatch = false): unknown {
    const isHandle = [Symbol.asyncDispose, Symbol.asyncIterator].some((key) =>
      isMethod(propertyOf(handle, key)),
    );
    if (!isHandle || typeof handle !== "object" || handle === null) return handle;
    const ready = propertyOf(handle, "ready");
    if (isPromise(ready)) {
      this.#settle(process, this.#newGroupWait(process), ready).catch(ignoreError);
    }
    for (const name of [...handleMethods, ...(isWatch ? [] : [Symbol.asyncIterator, "next"])]) {
      const method = propertyOf(handle, name);
      if (!isMethod(method)) continue;
      const value: Method = (...given) => {
        const result = method.apply(handle, given);
        return result === handle
          ? result
          : this.#follow(process, this.#newGroupWait(process), result);
      };
      Reflect.defineProperty(handle, name, { value, writable: true, configurable: true });
    }
    return handle;
  }

  #newGroupWait(
    process: TestProcess,
    { isEndless, lockTimeoutMs }: { isEndless?: boolean; lockTimeoutMs?: number | undefined } = {},
  ): GroupWait {
    const flow = this.#storage.getStore();
    const movesTime = isEndless !== true && flow?.isBackground !== true;
    let onStuck: (() => void) | undefined;
    const stuck = new Promise<never>((_, reject) => {
      if (process.clock.isPaused && flow === undefined) onStuck = () => reject(paused(process));
    });
    let ends: (() => void)[] = [];
    const end = (): void => {
      for (const one of ends.splice(0)) one();
    };
    let isSettled = false;
    const onSettled = (): void => {
      isSettled = true;
      end();
    };
    const begin = (): void => {
      end();
      if (isSettled) return;
      ends = [this.#wait(flow)];
      if (movesTime) ends.push(this.#driver.serve({ process, lockTimeoutMs, onStuck }));
    };
    return { begin, end, onSettled, stuck };
  }

  /** The clock waits for a job or a change from its start, and for a holder from when it is told to end. */
  #asWork(process: TestProcess, subject: string, method: string, body: Method): Method {
    const isAwaited = method === "withLock" || method === "update";
    const caller = isAwaited ? this.#storage.getStore() : undefined;
    const isBackground = !isAwaited || caller?.isBackground === true;
    return async (...given) => {
      const flow = { subject, process, waitCount: 0, isBackground, caller };
      const signal = propertyOf(given[0], "signal");
      const ends: (() => void)[] = [];
      const attend = (): void => void ends.push(this.#driver.attend(flow));
      if (method === "schedule" || method === "update") attend();
      else if (isAbortable(signal)) ends.push(whenAborted(signal, attend));
      try {
        return await this.#storage.run(flow, body, ...given);
      } finally {
        for (const end of ends) end();
      }
    };
  }

  /** Says that `flow` waits for the group, until the returned function is called, once. */
  #wait(flow: Flow | undefined): () => void {
    const count = (change: number): void => {
      for (let one = flow; one !== undefined; one = one.caller) one.waitCount += change;
    };
    count(1);
    this.#driver.wake();
    return () => count(-1);
  }
}

/** Calls the method `name` of `target`. */
export function callOn(target: unknown, name: PropertyKey, given: readonly unknown[]): unknown {
  const method = propertyOf(target, name);
  return isMethod(method) ? method.apply(target, [...given]) : undefined;
}

function paused({ instance }: TestProcess): RaftError {
  const message = `instance ${instance} is paused, and answers only after group.resume(${instance})`;
  return new RaftError("unavailable", message, { outcome: "unknown" });
}

function propertyOf(target: unknown, name: PropertyKey): unknown {
  return typeof target === "object" && target !== null ? Reflect.get(target, name) : undefined;
}

function isMethod(value: unknown): value is Method {
  return typeof value === "function";
}

function isAbortable(value: unknown): value is AbortSignalLike {
  return isMethod(propertyOf(value, "addEventListener"));
}

function isPromise(value: unknown): value is Promise<unknown> {
  return isMethod(propertyOf(value, "then"));
}
