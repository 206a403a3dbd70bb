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

const mebi = 1024 * 1024;
const commandBytes = 4096;

/** Sums up its commands, and watches their buffers. It has no snapshots, so its log only grows. */
class Sum implements StateMachine<undefined, number> {
  #sum = 0;
  readonly #known = new WeakSet<ArrayBufferLike>();
  readonly #buffers: WeakRef<ArrayBufferLike>[] = [];

  apply(entries: readonly Entry[]): Uint8Array[] {
    for (const { data } of entries) {
      this.#sum += data.at(-1) ?? 0;
      if (!this.#known.has(data.buffer)) this.#buffers.push(new WeakRef(data.buffer));
      this.#known.add(data.buffer);
    }
    return entries.map(() => new Uint8Array(0));
  }

  query(): number {
    return this.#sum;
  }

  /** The size of the buffers that are still in memory, once garbage is collected. */
  async heldBytes(): Promise<number> {
    // A reference is strong for the rest of the event loop's iteration in which it was made.
    await nextIteration();
    setFlagsFromString("--expose-gc");
    runInNewContext("gc()");
    return this.#buffers.reduce((sum, buffer) => sum + (buffer.deref()?.byteLength ?? 0), 0);
  }
}

async function write(replica: Replica<undefined, number>, bytes: number): Promise<void> {
  const command = new Uint8Array(commandBytes).fill(1);
  for (let done = 0; done < bytes; done += 256 * commandBytes) {
    await Promise.all(Array.from({ length: 256 }, () => replica.propose(command)));
  }
}

test("memory does not grow with the log, neither while it is written nor at a start", async () => {
  const [dataDir, [address = ""]] = [await temporaryDirectory(), await freeAddresses(1)];
  const start = async (stateMachine: Sum): Promise<Replica<undefined, number>> => {
    const options = { id: 1, cluster: { 1: address }, dataDir, leadsAlone: true, stateMachine };
    const replica = await startMember({ ...steady, ...options });
    onTestFinished(() => replica.close());
    return replica;
  };
  const first = new Sum();
  const replica = await start(first);
  for (let round = 0; round < 2; round++) {
    await write(replica, 16 * mebi);
    expect(await first.heldBytes()).toBeLessThan(5 * mebi);
    expect(replica.status().memory.logBytes).toBeLessThan(5 * mebi);
  }
  await replica.close();

  const second = new Sum();
  const again = await start(second);
  expect((await again.read(undefined)).answer).toBe((32 * mebi) / commandBytes);
  expect(await second.heldBytes()).toBeLessThan(10 * mebi);
});
