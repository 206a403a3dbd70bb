import { MemoryDisk } from "@quorate/wal/testing";
import { expect, test } from "vitest";
import { Cluster, type ClusterOptions, type Member } from "../cluster.ts";
import { DurableLedger, type DurableLedgerDisk } from "../ledger.ts";

const noTail: ClusterOptions = { snapshotTailCount: 0, snapshotTailBytes: 0 };
const joins: ClusterOptions = { voters: [], join: true };

/** A group of one database, whose log is compacted, and a learner that has yet to start. */
async function withLearner(options: ClusterOptions = {}) {
  const cluster = new Cluster(1, { ...noTail, ...options });
  const source = new DurableLedger();
  const leader = await cluster.start(1, undefined, { stateMachine: source });
  await cluster.untilLed();
  /** Writes `count` kilobytes, and compacts the log as far as the leader dares. */
  const write = async (count: number): Promise<void> => {
    const calls = Array.from({ length: count }, () => cluster.propose(leader, "x".repeat(1000)));
    await cluster.until(() => calls.every(({ code }) => code === "resolved"));
    await cluster.done(leader.replica.snapshot());
  };
  await write(10);
  await cluster.done(leader.replica.members.add({ id: 2, address: "", as: "learner" }));
  return { cluster, leader, source, write };
}

/** A learner whose restore has begun, and lasts until `finish` is called. */
async function restoring(cluster: Cluster) {
  const target = new DurableLedger();
  let finish = (): void => {};
  target.restoring = new Promise((resolve) => (finish = resolve));
  const joiner = await cluster.start(2, undefined, { ...joins, stateMachine: target });
  await cluster.until(() => joiner.events.some(({ kind }) => kind === "snapshot-received"));
  return { joiner, target, finish };
}

async function snapshotBytesOf({ memory }: Member): Promise<number> {
  let bytes = 0;
  for (const name of await memory.list()) {
    if (!name.includes(".qsnap")) continue;
    const file = await memory.open(name);
    bytes += await file.size();
    await file.close();
  }
  return bytes;
}

test("one snapshot suffices although more is written meanwhile than fits into memory", async () => {
  const { cluster, source, write } = await withLearner({
    memoryBytesMax: 100_000,
    logTailBytes: 4000,
    unappliedBytesMax: 20_000,
    snapshotChunkBytes: 1000,
    snapshotBytesPerSecond: 5000,
  });
  const target = new DurableLedger();
  let finish = (): void => {};
  target.restoring = new Promise((resolve) => (finish = resolve));
  await cluster.start(2, undefined, { ...joins, stateMachine: target });
  await cluster.until(() => source.pinnedCount === 1);
  for (let round = 0; round < 40; round++) {
    await write(5);
    await cluster.run(100);
  }
  finish();
  await cluster.until(() => target.commands.length === source.commands.length);
  expect([source.readCount, target.restoreCount]).toEqual([1, 1]);
  await cluster.close();
});

test.each([
  { silentMs: 5000, restoreCount: 1 },
  { silentMs: 11_000, restoreCount: 2 },
])("the log waits a while for a follower that its restore has silenced: %o", async (row) => {
  const { cluster, source, write } = await withLearner({ snapshotStallMs: 1000 });
  const { target, finish } = await restoring(cluster);
  await cluster.run(100);
  cluster.hub.isolate(2);
  await cluster.run(row.silentMs);
  await write(10);
  finish();
  cluster.hub.rejoin(2);
  await cluster.until(() => target.commands.length === source.commands.length);
  expect(target.restoreCount).toBe(row.restoreCount);
  await cluster.close();
});

test("a learner leaves on the leader's disk the entries that it cannot apply yet", async () => {
  const { cluster, source, write } = await withLearner({ unappliedBytesMax: 80_000 });
  const { joiner, target, finish } = await restoring(cluster);
  for (let round = 0; round < 30; round++) await write(2);
  expect(joiner.replica.status().unappliedBytes).toBeLessThan(20_000);
  finish();
  await cluster.until(() => target.commands.length === source.commands.length);
  await cluster.close();
});

test("the copy of a database is removed once it is restored, and not before", async () => {
  const { cluster } = await withLearner();
  const { joiner, finish } = await restoring(cluster);
  await cluster.run(2000);
  expect(await snapshotBytesOf(joiner)).toBeGreaterThan(10_000);
  finish();
  await cluster.run(100);
  expect(await snapshotBytesOf(joiner)).toBeLessThan(2000);
  await cluster.close();
});

test("a crash at any step of a restore leaves data that opens, and then no copy", async () => {
  const { cluster, source } = await withLearner();
  const database: DurableLedgerDisk = { commands: [], index: 0 };
  const memory = new MemoryDisk({ delaysRemovals: true });
  const crashes: [MemoryDisk, DurableLedgerDisk][] = [];
  await cluster.start(2, memory, { ...joins, stateMachine: new DurableLedger(database) });
  memory.intercept = () => {
    const left = [memory.afterKill(), memory.afterPowerLoss(() => false)];
    for (const disk of left) crashes.push([disk, { ...database }]);
    return undefined;
  };
  await cluster.until(() => database.index > 0);
  await cluster.run(100);
  await cluster.stop(2);
  // Without a leader, the state can only come from the disk.
  await cluster.stop(1);
  const restored = crashes.slice(crashes.findIndex(([, { index }]) => index > 0) - 2);
  expect(restored.length).toBeGreaterThan(12);
  for (const [disk, kept] of restored) {
    const stateMachine = new DurableLedger(kept);
    const again = await cluster.start(2, disk, { ...joins, stateMachine });
    await cluster.run(20);
    expect(stateMachine.commands).toEqual(source.commands);
    expect(await snapshotBytesOf(again)).toBeLessThan(2000);
    await cluster.stop(2);
  }
});
