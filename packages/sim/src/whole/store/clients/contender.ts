import { type Store, storeOn, type StorePlatform, type Tenure } from "@quorate/coordinate";
import { RaftError } from "@quorate/core";
import { checkLeftovers, LockChecker } from "../checkers/locks.ts";
import type { Key } from "../model/state.ts";
import { type Client, outcomeOf } from "./client.ts";
import { HolderStore } from "./holder-store.ts";
import { platformOf } from "./platform.ts";

/** What several processes want. */
interface ContendedLock {
  readonly name: string;
  readonly isLead: boolean;
  readonly holders: number;
  readonly ttlMs: number;
  readonly checker: LockChecker;
}

/** Longer than a store rests between two attempts to delete a key, in milliseconds. */
const quietMs = 600;

/** Three stores contend for a lock, a semaphore or the lead. Each shares the clock and fate of a process. */
export async function contend(client: Client): Promise<void> {
  const { draw, context, electionMs } = client;
  const isLead = draw.chance(350);
  const holders = isLead ? 1 : draw.pick([1, 1, 2]);
  const ttlMs = Math.max(100, draw.pick([1, 2, 6]) * electionMs);
  const name = String(context.world.timeline.now);
  const contended = { name, isLead, holders, ttlMs, checker: new LockChecker(holders) };
  const contenders = Array.from({ length: 3 }, () => {
    client.move();
    return new Contender(client, contended).run();
  });
  await Promise.all(contenders);
}

class Contender {
  readonly #client: Client;
  readonly #contended: ContendedLock;
  readonly #raw: HolderStore;
  readonly #store: Store;
  readonly #ending: ReturnType<StorePlatform["newAbortController"]>;

  constructor(client: Client, contended: ContendedLock) {
    const platform = platformOf(client.store.connection.clock.beside, client.draw);
    this.#client = client;
    this.#contended = contended;
    this.#raw = new HolderStore(client.context, client.store);
    this.#store = storeOn(
      { ...platform, ...client.context.processesOf(this.#raw.connection.life) },
      this.#raw,
    );
    this.#ending = platform.newAbortController();
  }

  /** Also ends if the process dies, and with it all its timers. */
  async run(): Promise<void> {
    const client = this.#client;
    const progress = { isOver: false };
    outcomeOf(this.#live()).then(
      () => (progress.isOver = true),
      (error: unknown) => client.context.world.broken(error),
    );
    while (!progress.isOver && this.#raw.connection.life.isAlive && !this.#raw.connection.isCut) {
      await client.rest(client.electionMs);
      if (client.isLate) this.#ending.abort(new RaftError("aborted", "the faults have ended"));
    }
  }

  async #live(): Promise<void> {
    const { name, ttlMs } = this.#contended;
    await this.#sleep(1);
    try {
      // This keeps the shared lease alive, with whatever is left on it.
      await this.#store.join(name, null, { ttlMs, signal: this.#ending.signal });
      const callers = [this.#call(), this.#call()];
      if (this.#client.draw.chance(200)) await Promise.race(callers);
      else await Promise.all(callers).then(() => this.#awaitTidiness());
    } finally {
      await this.#store.close();
    }
  }

  async #call(): Promise<void> {
    const { draw } = this.#client;
    const { name, isLead, holders, ttlMs } = this.#contended;
    const { signal } = this.#ending;
    const work = (tenure: Tenure): Promise<void> => this.#work(tenure);
    for (let count = draw.between(1, 4); count > 0 && !signal.aborted; count--) {
      if (isLead) {
        await outcomeOf(this.#store.lead(name, work, { ttlMs, signal, priority: draw.below(2) }));
        continue;
      }
      const options = {
        holders,
        ttlMs,
        signal,
        timeoutMs: draw.pick([1, ttlMs, 9 * ttlMs, Infinity]),
      };
      const lock = await outcomeOf(
        this.#store[draw.chance(200) ? "tryLock" : "lock"](name, options),
      );
      if (lock === undefined || lock instanceof RaftError) continue;
      await work(lock);
      await lock.release();
    }
  }

  async #work({ signal, fence, key }: Tenure): Promise<void> {
    const client = this.#client;
    const { checker, ttlMs, isLead } = this.#contended;
    try {
      checker.admitted({
        fence,
        believes: () => this.#raw.connection.life.isAlive && !signal.aborted,
        isExempt: () => this.#raw.isRobbedOf(key, ttlMs),
      });
    } catch (error) {
      client.context.world.broken(error);
    }
    client.count(isLead ? "lock-led" : "lock-held");
    await this.#sleep(client.draw.between(1, client.draw.pick([1, 3]) * client.electionMs));
    if (signal.aborted) client.count("lock-lost");
  }

  async #awaitTidiness(): Promise<void> {
    const raw = this.#raw;
    const stepMs = Math.min(100, this.#client.electionMs);
    for (let restedMs = 0; this.#leftovers().length > 0;) {
      const [ended, askedCount] = [raw.writesEnded, raw.asked.length];
      await this.#sleep(stepMs);
      restedMs = raw.writesBegun === ended ? restedMs + stepMs : 0;
      const renewed = raw.asked.slice(askedCount).map(({ id }) => id);
      if (restedMs > quietMs) checkLeftovers(this.#leftovers(), renewed);
    }
  }

  #leftovers(): Key[] {
    const raw = this.#raw;
    return this.#client.context.reference.state.keys.filter(
      ({ key, lease }) =>
        /^_quorate\/(locks|leaders)\//.test(key) &&
        raw.asked.some(({ id }) => id === lease) &&
        !raw.isUnguarded(lease),
    );
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#raw.connection.clock.beside.setTimer(ms, resolve));
  }
}
