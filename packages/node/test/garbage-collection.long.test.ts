import { setImmediate as nextIteration } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import type { Entry } from "@quorate/core";
import type { Replica, StateMachine } from "@quorate/runtime";
import { expect, onTestFinished, test } from "vitest";
import { startMember } from "../src/replica/start.ts";
import { steady } from "./elections.ts";
import { temporaryDirectory } from "./processes.ts";
import { freeAddresses } from "./tcp-nodes.ts";

/** Has no state, and watches the commands that it is given without keeping them alive. */
class WeakObserver implements StateMachine<undefined, undefined> {
  readonly snapshots = { kind: "memory", save: () => [], restore: async () => {} } as const;
  readonly #seen: WeakRef<Entry>[] = [];

  apply(entries: readonly Entry[]): Uint8Array[] {
    for (const entry of entries) this.#seen.push(new WeakRef(entry));
    return entries.map(() => new Uint8Array(0));
  }

  query(): undefined {}

  /** How many of the first `count` commands are still in memory, once garbage is collected. */
  async aliveAmong(count: number): Promise<number> {
    expect(this.#seen.length).toBeGreaterThanOrEqual(count);
    // A reference is strong for the rest of the event loop's iteration in which it was made.
    await nextIteration();
    setFlagsFromString("--expose-gc");
    runInNewContext("gc()");
    return this.#seen.slice(0, count).filter((entry) => entry.deref() !== undefined).length;
  }
}

const count = 100;

/** A way to start a group of one, again and again on the same files. */
async function newStarter(): Promise<
  (onlooker: WeakObserver) => Promise<Replica<undefined, undefined>>
> {
  const [dataDir, [address = ""]] = [await temporaryDirectory(), await freeAddresses(1)];
  return async (stateMachine) => {
    const options = { id: 1, cluster: { 1: address }, dataDir, snapshotTailCount: 0 };
    const replica = await startMember({ ...steady, ...options, leadsAlone: true, stateMachine });
    onTestFinished(() => replica.close());
    return replica;
  };
}

async function fill(replica: Replica<undefined, undefined>): Promise<void> {
  await Promise.all(Array.from({ length: count }, (_, i) => replica.propose(`command ${i}`)));
}

/** Takes a snapshot, and waits until the log has been cut behind it. */
async function compact(replica: Replica<undefined, undefined>): Promise<void> {
  await replica.propose("last");
  const { index } = await replica.snapshot();
  await expect.poll(() => replica.status().firstIndex, { timeout: 60_000 }).toBe(index + 1);
}

test("commands leave the memory when they leave the log", async () => {
  const onlooker = new WeakObserver();
  const replica = await (await newStarter())(onlooker);
  await fill(replica);
  expect(await onlooker.aliveAmong(count)).toBe(count);
  await compact(replica);
  expect(await onlooker.aliveAmong(count)).toBe(0);
});

test("so do those that were read from the disk at the start", async () => {
  const start = await newStarter();
  const first = await start(new WeakObserver());
  await fill(first);
  await first.close();
  const onlooker = new WeakObserver();
  await compact(await start(onlooker));
  expect(await onlooker.aliveAmong(count)).toBe(0);
});
