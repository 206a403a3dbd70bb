import { assert, shown } from "@quorate/core";
import {
  callFields,
  checkFields,
  disposable,
  type Fields,
  type Flow,
  invalid,
} from "@quorate/store";
import type { Claims } from "./claims.ts";
import type { Lock, LockOptions, Work } from "./coordination.ts";
import { Queues } from "./queues.ts";
import { checkSignal } from "./waits.ts";

const holdersMax = 1000;
const lockFields: Fields = { holders: "positive", ttlMs: "other", ...callFields };

/** The locks and semaphores of one store. */
export class Locks {
  readonly #claims: Claims;
  readonly #queues: Queues;
  /** The calls of `withLock` from whose work the running code descends. */
  readonly #flow: Flow<readonly { name: string; isRunning: boolean }[]> | undefined;

  constructor(claims: Claims) {
    this.#claims = claims;
    this.#queues = new Queues(claims);
    this.#flow = claims.connection.platform.newFlow?.();
  }

  async lock(name: string, options: LockOptions): Promise<Lock> {
    const lock = await this.#take(name, options, true);
    assert(lock !== undefined, "who waits is not turned away");
    return lock;
  }

  tryLock(name: string, options: LockOptions): Promise<Lock | undefined> {
    return this.#take(name, options, false);
  }

  async withLock<T>(name: string, work: Work<T>, options: LockOptions): Promise<T> {
    if (typeof work !== "function") {
      throw invalid(`withLock takes a name, a function, and then options: got ${shown(work)}`);
    }
    const lock = await this.lock(name, options);
    const call = { name, isRunning: true };
    const outer = this.#flow?.current()?.filter(({ isRunning }) => isRunning) ?? [];
    const run = (): Promise<T> => this.#claims.run(() => work(lock));
    try {
      checkSignal(lock.signal);
      const result = await (this.#flow?.run([...outer, call], run) ?? run());
      checkSignal(lock.signal);
      return result;
    } finally {
      call.isRunning = false;
      await lock.release();
    }
  }

  async #take(name: string, options: LockOptions, waits: boolean): Promise<Lock | undefined> {
    const prefix = this.#claims.prefixOf("locks", name);
    if (typeof options === "function") throw invalid("to run a function, use withLock(name, work)");
    checkFields("the options of a lock", options, lockFields);
    const { holders = 1, ttlMs = 10_000, signal, timeoutMs = waits ? 60_000 : 5000 } = options;
    if (holders > holdersMax) {
      throw invalid(`holders must be at most ${holdersMax}: got ${holders}`);
    }
    if (this.#flow?.current()?.some((call) => call.isRunning && call.name === name) === true) {
      throw invalid(
        `this code runs within withLock(${shown(name)}), and locks are not re-entrant: ` +
          "pass on the lock that it has",
      );
    }
    const request = { name, prefix, holders, ttlMs, waits, value: JSON.stringify({ holders }) };
    const claim = await this.#queues.take(request, { signal, timeoutMs });
    if (claim === undefined) return undefined;
    const release = (): Promise<void> => claim.release();
    return disposable({ ...this.#queues.tenureOf(claim), release }, release);
  }
}
