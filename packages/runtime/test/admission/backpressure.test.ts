import type { Entry } from "@quorate/core";
import type { MemorySnapshots, StateMachine } from "@quorate/runtime";
import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { Cluster, type ClusterOptions, type Member, type Watched } from "../cluster.ts";
import { textOf } from "../journal.ts";

const memoryBytesMax = 400_000;
const valueBytes = 4000;
const pieceBytes = 16_000;

/** Counts the bytes of commands, until one that is "-" drops them. Its snapshots take time. */
class SlowStore implements StateMachine<unknown, readonly string[]> {
  /** The first word of each command. */
  readonly names: string[] = [];
  bytes = 0;
  /** How long each chunk of a snapshot takes. */
  pieceMs = 100;
  fails = false;
  readonly #cluster: Cluster;
  readonly snapshots: MemorySnapshots = {
    kind: "memory",
    save: () => this.#pieces(this.bytes),
    restore: async (chunks) => {
      this.bytes = 0;
      for await (const chunk of chunks) this.bytes += chunk.length;
    },
  };

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  apply(entries: readonly Entry[]): readonly Uint8Array[] {
    return entries.map(({ data }) => {
      this.names.push(textOf(data).trim());
      this.bytes = this.frees(data) ? 0 : this.bytes + data.length;
      return new Uint8Array(0);
    });
  }

  query(): readonly string[] {
    return this.names;
  }

  memoryBytes(): number {
    return this.bytes;
  }

  frees(command: Uint8Array): boolean {
    return textOf(command) === "-";
  }

  async *#pieces(bytes: number): AsyncGenerator<Uint8Array> {
    if (this.fails) throw new Error("no snapshot today");
    const { clock } = this.#cluster;
    for (let left = bytes; left > 0; left -= pieceBytes) {
      for (let ms = 0; ms < this.pieceMs; ms += 100) {
        await new Promise<void>((resolve) => void clock.setTimer(100, resolve));
      }
      yield new Uint8Array(Math.min(left, pieceBytes));
    }
  }
}

/** A group under a load that is faster than its snapshots. */
class Load {
  readonly cluster: Cluster;
  readonly stores = new Map<number, SlowStore>();
  #count = 0;

  constructor(size: number, options: ClusterOptions) {
    this.cluster = new Cluster(size, {
      memoryBytesMax,
      snapshotChunkBytes: pieceBytes,
      ...options,
    });
  }

  static async of(size: number, options: ClusterOptions = {}): Promise<Load> {
    const load = new Load(size, options);
    for (const id of load.cluster.voters) {
      const stateMachine = new SlowStore(load.cluster);
      load.stores.set(id, stateMachine);
      await load.cluster.start(id, undefined, { stateMachine });
    }
    await load.cluster.untilLed();
    return load;
  }

  storeOf({ replica }: Member): SlowStore {
    return this.stores.get(replica.status().id) ?? expect.unreachable();
  }

  put(member: Member, timeoutMs?: number): Watched<unknown> {
    return this.cluster.propose(member, String(this.#count++).padEnd(valueBytes), timeoutMs);
  }

  /** Writes until that is refused; returns the refusal. `each` is called after every write. */
  async fill(member: Member, timeoutMs: number, each = (): void => {}): Promise<Watched<unknown>> {
    for (;;) {
      const call = this.put(member, timeoutMs);
      await this.cluster.until(() => call.isSettled);
      if (call.code !== "resolved") return call;
      each();
    }
  }

  async close(): Promise<void> {
    for (const store of this.stores.values()) store.pieceMs = 0;
    await this.cluster.run(200);
    await this.cluster.close();
  }
}

/** A group whose leader has no free memory until a snapshot that hangs is done. */
async function stalled(size: number): Promise<{ load: Load; leader: Member; store: SlowStore }> {
  const load = await Load.of(size);
  const { leader } = load.cluster;
  const store = load.storeOf(leader);
  store.pieceMs = Infinity;
  await load.fill(leader, 200);
  return { load, leader, store };
}

function usedBy({ replica }: Member): number {
  const { stateBytes, logBytes } = replica.status().memory;
  return stateBytes + logBytes;
}

longTest(
  "a bulk load fills the memory with state, and no write waits for a whole snapshot",
  async () => {
    const load = await Load.of(1);
    const { leader } = load.cluster;
    // The last snapshots take more than two seconds.
    const { error } = await load.fill(leader, 2000, () => {
      expect(usedBy(leader)).toBeLessThan(memoryBytesMax + valueBytes);
    });
    expect(load.storeOf(leader).bytes).toBeGreaterThan(0.8 * memoryBytesMax);
    expect(error.code).toBe("busy");
    await load.close();
  },
);

test("a write that cannot wait for the snapshot learns why, and that it had no effect", async () => {
  const { load, leader } = await stalled(3);
  for (const member of [leader, ...load.cluster.followers]) {
    const call = load.put(member, 200);
    await load.cluster.until(() => call.isSettled);
    expect([call.error.code, call.error.outcome]).toEqual(["busy", "not-applied"]);
    expect(call.error.message).toContain("snapshots have fallen behind the writes");
    expect(call.error.message).not.toContain("delete");
  }
  await load.close();
});

test("writes that wait keep their order, and their number is limited", async () => {
  const { load, leader, store } = await stalled(1);
  const calls = [load.put(leader), load.cluster.propose(leader, "small"), load.put(leader)];
  calls.push(load.cluster.propose(leader, "-"));
  const tooMuch = load.cluster.propose(leader, "x".repeat(memoryBytesMax / 8));
  await load.cluster.run(200);
  expect(calls.map(({ code }) => code)).toEqual(["pending", "pending", "pending", "pending"]);
  expect(tooMuch.error.message).toContain("snapshots have fallen behind");
  store.pieceMs = 0;
  await load.cluster.until(() => calls.every(({ isSettled }) => isSettled));
  expect(store.names.slice(-4).join(" ")).toMatch(/^\d+ small \d+ -$/);
  await load.close();
});

test("a deletion does not fail for the writes that wait before it", async () => {
  const { load, leader } = await stalled(1);
  const [put, deletion] = [load.put(leader, 60_000), load.cluster.propose(leader, "-", 400)];
  await load.cluster.until(() => deletion.isSettled);
  expect([put.code, deletion.code]).toEqual(["busy", "resolved"]);
  await load.close();
});

test("writes that wait go to the next leader, or end with their replica", async () => {
  const { load, leader } = await stalled(3);
  const [next = expect.unreachable()] = load.cluster.followers;
  const calls = [load.put(leader), load.put(next)];
  await load.cluster.settle();
  void leader.replica.transferLeadership(next.replica.status().id);
  await load.cluster.until(() => calls.every(({ isSettled }) => isSettled));
  expect(calls.map(({ code }) => code)).toEqual(["resolved", "resolved"]);
  await load.close();

  const alone = await stalled(1);
  const call = alone.load.put(alone.leader);
  const closed = alone.leader.replica.close();
  await alone.load.close();
  await closed;
  expect([call.error.code, call.error.outcome]).toEqual(["closed", "not-applied"]);
});

test("a refusal says so if snapshots fail", async () => {
  const load = await Load.of(1);
  load.storeOf(load.cluster.leader).fails = true;
  const { error } = await load.fill(load.cluster.leader, 200);
  expect(error.message).toContain("the last snapshot failed");
  await load.close();
});

test("the log has no more entries than the heap has room for", async () => {
  const load = await Load.of(1, { memoryBytesMax: undefined, logCountMax: 16 });
  const { leader } = load.cluster;
  for (let count = 0; count < 40; count++) {
    const call = load.put(leader);
    await load.cluster.until(() => call.isSettled);
    expect(call.code).toBe("resolved");
    const { firstIndex, last } = leader.replica.status();
    expect(last.index + 1 - firstIndex).toBeLessThanOrEqual(16);
  }
  await load.close();
});

test.each([
  ["count", { memoryBytesMax: undefined, logCountMax: 16 }],
  ["size", { memoryBytesMax: 100_000 }],
])("the %s of evicted entries delays no write while snapshots hang", async (_, limits) => {
  const load = await Load.of(3, { ...limits, logTailBytes: 0 });
  for (const store of load.stores.values()) {
    store.pieceMs = Infinity;
    store.memoryBytes = () => 1000;
  }
  for (let count = 0; count < 60; count++) {
    const call = load.put(load.cluster.leader, 1000);
    await load.cluster.until(() => call.isSettled);
    expect(call.code).toBe("resolved");
  }
  await load.close();
});

longTest(
  "a follower whose snapshot hangs stays within its memory, and then catches up",
  async () => {
    const load = await Load.of(3);
    const { cluster } = load;
    const [slow = expect.unreachable()] = cluster.followers;
    for (const store of load.stores.values()) store.pieceMs = 0;
    load.storeOf(slow).pieceMs = Infinity;
    for (let count = 0; count < 70; count++) {
      const call = load.put(cluster.leader);
      await cluster.until(() => call.isSettled);
      expect(call.code).toBe("resolved");
      expect(usedBy(slow)).toBeLessThan(1.05 * memoryBytesMax);
    }
    load.storeOf(slow).pieceMs = 0;
    await cluster.until(() => load.storeOf(slow).bytes === 70 * valueBytes);
    await load.close();
  },
);
