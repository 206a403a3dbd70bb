import { confStateOf } from "@quorate/core";
import { MemoryDisk } from "@quorate/wal/testing";
import { expect, test } from "vitest";
import { DurableLedger, type DurableLedgerDisk, Ledger } from "../ledger.ts";
import { Cluster, type ClusterOptions, type Member } from "../cluster.ts";
import { type Machine, propose, smallSnapshots, toldBy, turn } from "./trio.ts";

/** A group of one, which leads. A new log begins with two entries that are not commands. */
async function newLone<M extends Machine>(
  machine: M,
  { memory, snapshots }: { memory?: MemoryDisk; snapshots?: ClusterOptions } = {},
): Promise<{ cluster: Cluster; node: Member; machine: M }> {
  const cluster = new Cluster(1, { ...smallSnapshots, ...snapshots, leadsAlone: true });
  const node = await cluster.start(1, memory, { stateMachine: machine });
  await cluster.untilLed();
  return { cluster, node, machine };
}

/** `command <from>` and so on. */
function commands(from: number, to: number): string[] {
  return Array.from({ length: to - from + 1 }, (_, offset) => `command ${from + offset}`);
}

test("a snapshot is taken when enough entries were applied, and the log forgets them", async () => {
  const { cluster, node } = await newLone(new Ledger());
  propose(cluster, node, 1, 7);
  await cluster.settle();
  expect(toldBy(node)).toEqual([]);
  propose(cluster, node, 8, 8);
  await cluster.settle();
  expect(toldBy(node)).toEqual(["taken 10"]);
  expect(node.components.store.newest).toMatchObject({
    snapshot: { index: 10, term: 1 },
    external: false,
  });
  expect(node.raft.snapshot?.index).toBe(10);
  expect(node.replica.status().firstIndex).toBe(11);
  for (let number = 9; number <= 50; number++) {
    propose(cluster, node, number, number);
    await cluster.settle();
  }
  expect(toldBy(node).at(-1)).toBe("taken 50");
  expect(node.replica.status().firstIndex).toBe(51);
  expect(node.components.log.base.index).toBeGreaterThan(10);
  const files = await node.memory.list();
  expect(files.filter((name) => name.includes("snap"))).toHaveLength(1);

  const left = await cluster.crash(1);
  const again = await newLone(new Ledger(), { memory: left });
  expect(again.machine.restoreCount).toBe(1);
  expect(again.machine.commands).toEqual(commands(1, 50));
  await again.cluster.close();
});

test("the log keeps compacted files, until it is idle or room is needed", async () => {
  const { cluster, node } = await newLone(new Ledger());
  let number = 0;
  const untilKept = async (): Promise<void> => {
    while (node.components.log.keptBytes === 0 && number++ < 200) {
      propose(cluster, node, number, number);
      await cluster.settle();
    }
    expect(node.components.log.keptBytes).toBeGreaterThan(0);
  };
  await untilKept();
  const making = node.components.snapshots.snapshotter.freeSpace("some");
  await cluster.settle();
  expect([await making, node.components.log.keptBytes]).toEqual([true, 0]);

  await untilKept();
  cluster.clock.advance(10_000);
  await cluster.settle();
  expect((await node.memory.list()).filter((name) => name.endsWith(".tmp"))).toEqual([]);
  await cluster.close();
});

test("room is made behind a snapshot from a leader that was deposed too early", async () => {
  const { cluster, node } = await newLone(new Ledger(), {
    snapshots: { snapshotEveryCount: 1000 },
  });
  for (let number = 1; number <= 60; number++) {
    propose(cluster, node, number, number);
    await cluster.settle();
  }
  const snapshot = { term: 1, index: 1000, confState: confStateOf([1]) };
  const [members, id] = [new Uint8Array(0), new Uint8Array(16)];
  const writer = await node.components.store.create({ snapshot, members, id, external: false });
  await writer.commit();
  const before = node.components.log.bytes;
  const making = node.components.snapshots.snapshotter.freeSpace("some");
  await cluster.settle();
  expect(await making).toBe(true);
  expect(node.components.log.bytes).toBeLessThan(before);
  await cluster.close();
});

test("a tight disk keeps the entries that a follower needs, until room is urgent", async () => {
  const { cluster, node } = await newLone(new Ledger(), {
    snapshots: { snapshotEveryCount: 1000, snapshotKeepBytesMax: 1_000_000 },
  });
  Object.defineProperty(node.components.snapshots.sender, "neededIndex", { value: 30 });
  for (let number = 1; number <= 90; number++) {
    propose(cluster, node, number, number);
    await cluster.settle();
  }
  // The first call takes a snapshot, and the second removes the files that the log has kept.
  for (const hasFreed of [true, true, false]) {
    expect(await cluster.done(node.components.snapshots.snapshotter.freeSpace("some"))).toBe(
      hasFreed,
    );
  }
  expect(node.components.log.base.index).toBeGreaterThan(0);
  expect(node.components.log.base.index).toBeLessThanOrEqual(30);
  expect(await cluster.done(node.components.snapshots.snapshotter.freeSpace("urgent"))).toBe(true);
  expect(node.components.log.base.index).toBeGreaterThan(30);
  await cluster.close();
});

test("a snapshot is taken when the entries have enough bytes", async () => {
  const { cluster, node } = await newLone(new Ledger(), {
    snapshots: { snapshotEveryBytes: 400, snapshotEveryCount: 1000 },
  });
  // An entry counts as its data and 16 bytes, so each of these commands as 26.
  const begun = node.raft.entries(1, 2).reduce((sum, { data }) => sum + 16 + data.length, 0);
  const count = Math.ceil((400 - begun) / 26);
  propose(cluster, node, 11, 9 + count);
  await cluster.settle();
  expect(toldBy(node)).toEqual([]);
  propose(cluster, node, 10, 10);
  await cluster.settle();
  expect(toldBy(node)).toEqual([`taken ${2 + count}`]);
  await cluster.close();
});

test("what a snapshot holds is the state at one index, while applying goes on", async () => {
  const { cluster, node, machine } = await newLone(new Ledger());
  // Commands are applied at every moment of the writing.
  for (let number = 1; number <= 60; number++) {
    propose(cluster, node, number, number);
    cluster.clock.runDeferred();
    for (let turn = 0; turn < 2; turn++) await Promise.resolve();
  }
  while (toldBy(node).length === 0) await turn(cluster);
  const stored = node.components.store.newest ?? expect.unreachable();
  const { index } = stored.snapshot;
  expect(machine.commands.length).toBeGreaterThan(index - 2);

  const reader = await node.components.store.read(stored);
  const restored = new Ledger();
  await restored.snapshots.restore(reader.chunks());
  await reader.close();
  expect(restored.commands).toEqual(commands(1, index - 2));
  await cluster.settle();
  await cluster.close();
});

test("a snapshot that is asked for amid an apply is of the state after it", async () => {
  const { cluster, node, machine } = await newLone(new Ledger());
  propose(cluster, node, 1, 3);
  await cluster.settle();
  let end = (): void => {};
  machine.applying = new Promise((resolve) => (end = resolve));
  propose(cluster, node, 4, 4);
  await cluster.settle();
  expect([machine.commands.length, node.raft.appliedIndex]).toEqual([4, 5]);
  const taking = node.components.snapshots.snapshotter.take();
  await cluster.settle();
  expect(machine.saveCount).toBe(0);
  end();
  await cluster.settle();
  const stored = await taking;
  expect(stored.snapshot.index).toBe(6);
  const reader = await node.components.store.read(stored);
  const restored = new Ledger();
  await restored.snapshots.restore(reader.chunks());
  await reader.close();
  expect(restored.commands).toEqual(commands(1, 4));
  await cluster.close();
});

test("the log keeps a tail behind a snapshot: the shorter of two limits", async () => {
  const tails = [
    { snapshotTailCount: 4, snapshotTailBytes: 1000 },
    { snapshotTailCount: 1000, snapshotTailBytes: 4 * 26 },
  ];
  for (const tail of tails) {
    const snapshots = { ...tail, snapshotEveryBytes: 64, snapshotKeepBytesMax: 1000 };
    const { cluster, node } = await newLone(new Ledger(), { snapshots });
    propose(cluster, node, 1, 19);
    await cluster.settle();
    expect(node.components.store.newest?.snapshot.index).toBe(21);
    expect(node.replica.status().firstIndex).toBe(18);
    await cluster.close();
  }
});

test("take gives a snapshot of everything applied, and no new one of the same", async () => {
  const { cluster, node, machine } = await newLone(new Ledger());
  propose(cluster, node, 1, 2);
  await cluster.settle();
  const both = Promise.all([
    node.components.snapshots.snapshotter.take(),
    node.components.snapshots.snapshotter.take(),
  ]);
  await cluster.settle();
  const [first, second] = await both;
  expect(first.snapshot.index).toBe(4);
  expect(second).toBe(first);
  const third = node.components.snapshots.snapshotter.take();
  await cluster.settle();
  expect(await third).toBe(first);
  expect(machine.saveCount).toBe(1);
  await cluster.close();
});

test("take, while a snapshot is under way, waits for one of its own", async () => {
  const { cluster, node } = await newLone(new Ledger());
  propose(cluster, node, 1, 2);
  await cluster.settle();
  node.disk.holdsSyncs = true;
  const first = node.components.snapshots.snapshotter.take();
  await cluster.settle();
  const second = node.components.snapshots.snapshotter.take();
  await cluster.settle();
  node.disk.release();
  await cluster.settle();
  expect((await first).snapshot.index).toBe(4);
  expect((await second).snapshot.index).toBe(4);

  propose(cluster, node, 3, 3);
  await cluster.settle();
  node.disk.holdsSyncs = true;
  const third = node.replica.snapshot();
  await cluster.settle();
  // The sync of the snapshot stays held, while the log goes on.
  node.disk.holdsSyncs = false;
  await cluster.write(node, "command 4");
  const fourth = node.replica.snapshot();
  node.disk.release();
  expect(await cluster.done(Promise.all([third, fourth]))).toMatchObject([
    { index: 5 },
    { index: 6 },
  ]);
  await cluster.close();
});

test("need takes a snapshot anew, though nothing was applied since", async () => {
  const { cluster, node, machine } = await newLone(new Ledger());
  propose(cluster, node, 1, 8);
  await cluster.settle();
  const before = node.components.store.newest;
  node.components.snapshots.snapshotter.need();
  await cluster.settle();
  expect(machine.saveCount).toBe(2);
  expect(node.components.store.newest).not.toBe(before);
  expect(node.components.store.newest?.snapshot.index).toBe(10);
  await cluster.run(1000);
  expect(machine.saveCount).toBe(2);
  await cluster.close();
});

test.each(["saveFailure", "readFailure"] as const)(
  "a snapshot that the state machine cannot give (%s) is tried again later",
  async (kind) => {
    const { cluster, node, machine } = await newLone(new Ledger());
    propose(cluster, node, 1, 3);
    await cluster.settle();
    machine[kind] = new RangeError("no");
    const asked = node.components.snapshots.snapshotter.take();
    await Promise.all([expect(asked).rejects.toThrow("the state machine: no"), cluster.settle()]);
    propose(cluster, node, 4, 19);
    await cluster.settle();
    expect(toldBy(node)).toEqual(["not taken snapshot_failed"]);
    const files = await node.memory.list();
    expect(files.filter((name) => name.includes("snap"))).toHaveLength(1);
    machine[kind] = undefined;
    await cluster.settle();
    expect(node.components.store.newest?.snapshot.index).toBe(0);
    await cluster.run(100);
    expect(node.components.store.newest?.snapshot.index).toBe(21);
    expect(node.replica.status().failure).toBeUndefined();
    await cluster.close();
    expect(cluster.clock.timerCount).toBe(0);
  },
);

test("a snapshot that the disk has no room for is tried again, and leaves nothing behind", async () => {
  const memory = new MemoryDisk();
  const { cluster, node } = await newLone(new Ledger(), { memory });
  memory.intercept = ({ kind, name }) =>
    name.includes("snap") && kind === "write" ? "full" : undefined;
  propose(cluster, node, 1, 19);
  await cluster.run(500);
  expect(new Set(toldBy(node))).toEqual(new Set(["not taken disk_full"]));
  expect(toldBy(node).length).toBeGreaterThan(3);
  expect((await memory.list()).filter((name) => name.includes("snap"))).toHaveLength(1);
  memory.intercept = undefined;
  await cluster.run(100);
  expect(toldBy(node).at(-1)).toBe("taken 21");
  expect(node.replica.status().failure).toBeUndefined();
  await cluster.close();
});

test("a state machine without snapshots keeps its whole log", async () => {
  const ledger = new Ledger();
  const machine = {
    commands: ledger.commands,
    apply: ledger.apply.bind(ledger),
    query: ledger.query.bind(ledger),
  };
  const { cluster, node } = await newLone<Machine>(machine);
  propose(cluster, node, 1, 49);
  await cluster.run(1000);
  const asked = node.components.snapshots.snapshotter.take();
  await Promise.all([
    expect(asked).rejects.toMatchObject({ code: "snapshot_failed" }),
    cluster.settle(),
  ]);
  expect(node.replica.status().firstIndex).toBe(1);
  expect(node.raft.appliedIndex).toBe(51);
  await cluster.close();
});

test("closing in the midst of a snapshot leaves nothing running", async () => {
  for (let steps = 0; steps < 12; steps++) {
    const { cluster, node } = await newLone(new Ledger());
    propose(cluster, node, 1, 30);
    for (let step = 0; step < steps; step++) {
      cluster.clock.runDeferred();
      for (let turn = 0; turn < 2; turn++) await Promise.resolve();
    }
    const asked = node.components.snapshots.snapshotter.take();
    const ending = asked.then(
      () => "taken",
      (error: unknown) => String(error).slice(0, 18),
    );
    const closing = node.replica.close();
    await cluster.settle();
    await closing;
    expect(["RaftError: closed:", "taken"]).toContain(await ending);
    await expect(node.components.snapshots.snapshotter.take()).rejects.toMatchObject({
      code: "closed",
    });
    expect(cluster.clock.timerCount).toBe(0);
    const again = await newLone(new Ledger(), { memory: node.memory.afterKill() });
    await again.cluster.close();
  }
});

test("of a state that is durable by itself, only what a snapshot stands for is stored", async () => {
  const disk: DurableLedgerDisk = { commands: [], index: 0 };
  const { cluster, node } = await newLone(new DurableLedger(disk));
  propose(cluster, node, 1, 11);
  await cluster.settle();
  expect(node.components.store.newest).toMatchObject({
    snapshot: { index: 10 + 3 },
    external: true,
    contentBytes: 0,
  });
  expect(node.replica.status().firstIndex).toBe(14);
  const left = await cluster.crash(1);
  const again = await newLone(new DurableLedger(disk), { memory: left });
  expect(again.machine.commands).toEqual(commands(1, 11));
  await again.cluster.close();

  const lost = new DurableLedger();
  const opening = cluster.start(1, left, { stateMachine: lost });
  await expect(opening).rejects.toMatchObject({ code: "snapshot_failed" });
});

test("the log keeps what a state machine has not made durable yet", async () => {
  const disk: DurableLedgerDisk = { commands: [], index: 0 };
  const { cluster, node, machine } = await newLone(new DurableLedger(disk));
  machine.flushesAlways = false;
  propose(cluster, node, 1, 11);
  await cluster.run(500);
  expect(toldBy(node)).toEqual([]);
  expect(node.replica.status().firstIndex).toBe(1);

  const left = node.memory.afterPowerLoss(() => false);
  const again = await newLone(new DurableLedger({ ...disk }), { memory: left });
  expect(again.machine.commands).toEqual(commands(1, 11));
  await again.cluster.close();

  machine.flush();
  await cluster.run(100);
  expect(toldBy(node)).toEqual(["taken 13"]);
  expect(node.replica.status().firstIndex).toBe(14);
  await cluster.close();
});

test("a snapshot of a durable state ends with a command: so it is told from a lost one", async () => {
  const disk: DurableLedgerDisk = { commands: [], index: 0 };
  const { cluster, node } = await newLone(new DurableLedger(disk));
  propose(cluster, node, 1, 2);
  await cluster.settle();
  const left = await cluster.crash(1);
  // Another term begins with an entry that the state machine never sees.
  const again = await newLone(new DurableLedger(disk), { memory: left });
  expect(again.node.raft.appliedIndex).toBe(5);
  const asked = again.node.components.snapshots.snapshotter.take();
  await again.cluster.settle();
  expect((await asked).snapshot).toMatchObject({ index: 4, term: 1 });
  const third = await newLone(new DurableLedger(disk), { memory: await again.cluster.crash(1) });
  expect(third.machine.commands).toEqual(commands(1, 2));
  await third.cluster.close();
});

test("a snapshot of a durable state has the configuration of where it ends", async () => {
  const { cluster, node } = await newLone(new DurableLedger());
  propose(cluster, node, 1, 2);
  await cluster.settle();
  await cluster.done(node.replica.members.add({ id: 9, address: "host-9", as: "learner" }));
  expect(node.raft.confState.learners).toEqual([9]);
  const early = node.components.snapshots.snapshotter.take();
  await cluster.settle();
  expect((await early).snapshot).toMatchObject({ index: 4, confState: { learners: [] } });
  propose(cluster, node, 4, 4);
  await cluster.settle();
  const asked = node.components.snapshots.snapshotter.take();
  await cluster.settle();
  expect((await asked).snapshot).toMatchObject({ index: 7, confState: { learners: [9] } });
  await cluster.close();
});
