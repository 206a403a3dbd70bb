import { setTimeout as delay } from "node:timers/promises";
import { ApiError, Client } from "@quorate/client";
import { onTestFinished } from "vitest";
import { sized } from "../../../scripts/suite/effort.ts";
import { until } from "../../node/test/until.ts";
import { isNodeLoading } from "./cluster.ts";
import { VersionHistory } from "./version-history.ts";

const writerCount = 3;
/** For how long a client rests after an answer, unless a test waits for it. */
export const restMs: number = sized(250, 250, 0);
/** So many more writes follow without a rest, so that whatever a test does after `progress` hits some. */
const overrunCount = 20;
/** While a test waits for something else than the load, the rests grow up to this length. */
const restMsMax = 4 * restMs;

/**
 * Clients that write and read while a test breaks things: writers that use any node, each alone on its key,
 * and on every node a reader that uses that node only. They end with the test.
 * All rest while a node loads its code, which shows nothing and needs the processor.
 */
export class Load {
  readonly #histories: { readonly key: Uint8Array; readonly history: VersionHistory }[] = [];
  readonly #current: number[] = [];
  readonly #endpoints: readonly string[];
  readonly #running: Promise<void>[];
  #stopped = false;
  #writeCount = 0;
  #writeGoal = 0;
  #awaitedAt = performance.now();
  /** All resting clients wait for this one timer. */
  #tick: Promise<void> | undefined;
  readonly #unknownWrites: string[] = [];
  readonly #readCounts = new Map<string, number>();
  readonly #readGoals = new Map<string, number>();

  constructor(endpoints: readonly string[]) {
    this.#endpoints = endpoints;
    this.#running = [
      ...Array.from({ length: writerCount }, (_, writer) => this.#write(writer)),
      ...endpoints.map((endpoint) => this.#read(endpoint)),
    ];
    onTestFinished(() => this.stop());
  }

  /** How many writes were acknowledged so far. */
  get writeCount(): number {
    return this.#writeCount;
  }

  /** What writes ended with of which nobody knows whether they took effect: repeating does not fix that. */
  get unknownWrites(): readonly string[] {
    return this.#unknownWrites;
  }

  /** Waits until `count` more writes are acknowledged. Rejects if the writes stall, not if they are slow. */
  async progress(count: number): Promise<void> {
    const goal = this.#writeCount + count;
    this.#writeGoal = goal + overrunCount;
    while (this.#writeCount < goal) {
      const before = this.#writeCount;
      await until(`${goal - before} more writes are acknowledged`, () => this.#writeCount > before);
    }
    this.#awaitedAt = performance.now();
  }

  /** Waits until the reader at `endpoint` got `count` more answers. */
  async readsAt(endpoint: string, count: number): Promise<void> {
    const reads = (): number => this.#readCounts.get(endpoint) ?? 0;
    const goal = reads() + count;
    this.#readGoals.set(endpoint, goal);
    await until(`${count} more reads at ${endpoint} are answered`, () => reads() >= goal);
  }

  /** Ends all clients. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await Promise.all(this.#running);
  }

  /**
   * Reads every key ever written once more, on every node or on those of `endpoints`, and returns all
   * that could not have been.
   */
  async check(endpoints: readonly string[] = this.#endpoints): Promise<string[]> {
    for (const endpoint of endpoints) {
      const client = new Client({ endpoints: [endpoint], timeoutMs: 30_000 });
      for (const { key, history } of this.#histories) {
        const { floor } = history;
        history.endRead(floor, await readVersion(client, key), endpoint);
      }
      client.close();
    }
    return this.#histories.flatMap(({ history }) => history.violations);
  }

  /** Rests unless the client `isAwaited`, and while a node loads. False once the clients are to end. */
  async #goesOn(isAwaited: () => boolean): Promise<boolean> {
    const now = performance.now();
    const restedAt = now + Math.min(restMsMax, Math.max(restMs, now - this.#awaitedAt));
    const isDue = (): boolean => isAwaited() || performance.now() >= restedAt;
    while (!this.#stopped && (isNodeLoading() || !isDue())) {
      this.#tick ??= delay(25).then(() => (this.#tick = undefined));
      await this.#tick;
    }
    return !this.#stopped;
  }

  async #write(writer: number): Promise<void> {
    const client = new Client({ endpoints: this.#endpoints, timeoutMs: 5_000 });
    while (!this.#stopped) {
      const at = this.#histories.length;
      const name = `writer-${writer}/${at}`;
      const history = new VersionHistory(name);
      const key = Buffer.from(name);
      this.#histories.push({ key, history });
      this.#current[writer] = at;
      while (!history.closed && (await this.#goesOn(() => this.#writeCount < this.#writeGoal))) {
        const version = history.beginWrite();
        try {
          await client.put(key, Buffer.from(String(version)));
          history.endWrite(version, "acknowledged");
          this.#writeCount += 1;
        } catch (error) {
          if (!(error instanceof ApiError)) throw error;
          history.endWrite(version, error.outcome);
          const { code, message, outcome } = error;
          if (outcome === "unknown") {
            this.#unknownWrites.push(`${new Date().toISOString()} ${code}: ${message}`);
          }
        }
      }
    }
    client.close();
  }

  async #read(endpoint: string): Promise<void> {
    const client = new Client({ endpoints: [endpoint], timeoutMs: 2_000 });
    let readCount = 0;
    // A read can be stale only if something was written, so reads also keep up with the writes.
    let readAtCount = 0;
    const isAwaited = (): boolean =>
      readCount < (this.#readGoals.get(endpoint) ?? 0) || this.#writeCount >= readAtCount + 10;
    for (let count = 0; await this.#goesOn(isAwaited); count++) {
      readAtCount = this.#writeCount;
      const at = this.#current[count % writerCount];
      const target = at === undefined ? undefined : this.#histories[at];
      if (target === undefined) {
        await delay(5);
        continue;
      }
      const { floor } = target.history;
      try {
        target.history.endRead(floor, await readVersion(client, target.key), endpoint);
        this.#readCounts.set(endpoint, ++readCount);
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        await delay(20);
      }
    }
    client.close();
  }
}

/** The version of `key` by a linearizable read; 0: it has no value. */
async function readVersion(client: Client, key: Uint8Array): Promise<number> {
  const { value } = await client.get(key);
  return value === undefined ? 0 : Number(Buffer.from(value).toString());
}
