import { explain, type MemorySnapshots, type StateMachine } from "@quorate/runtime";
import { MemoryDisk } from "@quorate/wal/testing";
import { describe, expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { Cluster, type ClusterOptions, type Member, Watched } from "../cluster.ts";
import { HoldingDisk } from "../holding-disk.ts";
import type { JournalQuery } from "../journal.ts";
import { LastCommand } from "../last-command.ts";
import { big, close, fill, kinds, segmentBytes, usual } from "./small-disks.ts";

/** A group of one over a disk with `capacityBytes`, and its state machine. */
async function alone(
  capacityBytes: number,
  options: ClusterOptions = {},
): Promise<{ cluster: Cluster; member: Member; machine: LastCommand }> {
  const machine = new LastCommand();
  const cluster = new Cluster(1, { ...usual, ...options, stateMachine: machine });
  const member = await cluster.start(1, new MemoryDisk({ capacityBytes }));
  await cluster.untilLed();
  return { cluster, member, machine };
}

describe("a disk at its limit", () => {
  longTest.each([0, 8192])(
    "holds an endless load of writes to a small state, reserve %i",
    async (r) => {
      const { cluster, member } = await alone(6 * segmentBytes + r, { reserveBytes: r });
      for (let number = 0; number < 300; number++) {
        expect(await cluster.write(member, `${big}${number}`)).toBe(`${big}${number}`);
      }
      // Nobody was refused: space was freed ahead.
      expect(kinds(member)).not.toContain("disk-full");
      expect(kinds(member)).toContain("snapshot-taken");
      expect(member.memory.bytes).toBeLessThanOrEqual(member.memory.capacityBytes);
      await cluster.close();
    },
  );

  test("that is full of log is made room on by itself, and proposals go on", async () => {
    const { cluster, member } = await alone(Number.POSITIVE_INFINITY);
    for (let number = 0; number < 20; number++) await cluster.write(member, big);
    close(member);
    await fill(cluster, member);
    await cluster.until(() => member.replica.status().state === "running");
    expect(await cluster.write(member, "after")).toBe("after");
    const told = kinds(member);
    expect(told.filter((kind) => kind.startsWith("disk-"))).toEqual([
      "disk-full",
      "disk-recovered",
    ]);
    expect(told.indexOf("snapshot-taken")).toBeLessThan(told.indexOf("disk-recovered"));
    expect(member.memory.bytes).toBeLessThanOrEqual(member.memory.capacityBytes);
    await cluster.close();
  });

  test("that is full of something else refuses proposals and answers reads", async () => {
    const { cluster, member } = await alone(Number.POSITIVE_INFINITY);
    await cluster.write(member, "before");
    // The log is one segment, and nothing can be let go of.
    close(member);
    member.memory.writeFile("ballast", new Uint8Array(100_000));
    member.memory.capacityBytes += 100_000;
    await fill(cluster, member);
    await cluster.run(2000);
    // What was taken went into the space of the reserve.
    expect(member.replica.status()).toMatchObject({ state: "full", unpersistedBytes: 0 });
    expect(["segment", "reserve"]).toContain(member.replica.status().diskLacks);
    const refused = cluster.propose(member, "refused");
    await cluster.settle();
    expect([refused.code, refused.error.outcome]).toEqual(["disk_full", "not-applied"]);
    expect(await cluster.read(member)).toEqual([big]);
    await member.memory.remove("ballast");
    await cluster.until(() => member.replica.status().state === "running");
    expect(member.replica.status().diskLacks).toBeUndefined();
    expect(await cluster.write(member, "after")).toBe("after");
    await cluster.close();
  });

  test("that can hold no further file says so", async () => {
    const memory = new MemoryDisk();
    const disk = Object.assign(new HoldingDisk(memory), { isOutOfFiles: async () => true });
    const cluster = new Cluster(1, { ...usual, stateMachine: new LastCommand() });
    const member = await cluster.start(1, memory, { disk });
    await cluster.untilLed();
    close(member);
    await fill(cluster, member);
    await cluster.settle();
    const status = member.replica.status();
    expect(status.diskLacks).toBe("files");
    expect(explain(status)[0]?.message).toContain("no inodes are left");
    expect(explain(status)[0]?.remedy).toContain("Remove files");
    await cluster.close();
  });

  test("that copies on write takes what it accepted, and goes on once there is room", async () => {
    const cluster = new Cluster(1, { ...usual, stateMachine: new LastCommand() });
    const member = await cluster.start(1, new MemoryDisk({ copiesOnWrite: true }));
    await cluster.untilLed();
    await cluster.write(member, "before");
    // Others take all that is left, while the current file of the log has space.
    member.memory.writeFile("ballast", new Uint8Array(100_000));
    close(member);
    expect(await cluster.write(member, "accepted")).toBe("accepted");
    await cluster.run(2000);
    expect(member.replica.status().state).toBe("full");
    const refused = cluster.propose(member, "refused");
    await cluster.settle();
    expect(refused.code).toBe("disk_full");
    expect(await cluster.read(member)).toEqual(["accepted"]);
    // The reserve alone is not enough: the next write would find the disk full again.
    member.memory.capacityBytes += 1000;
    await cluster.run(2000);
    expect(kinds(member).filter((kind) => kind.startsWith("disk-"))).toEqual(["disk-full"]);
    await member.memory.remove("ballast");
    await cluster.until(() => member.replica.status().state === "running");
    expect(await cluster.write(member, "after")).toBe("after");
    await cluster.close();
  });

  test("that copies on write and has no room at all keeps a write until it has, or is closed", async () => {
    const options = { ...usual, reserveBytes: 0, stateMachine: new LastCommand() };
    const cluster = new Cluster(1, options);
    const member = await cluster.start(1, new MemoryDisk({ copiesOnWrite: true }));
    await cluster.untilLed();
    close(member);
    const call = cluster.propose(member, "first", 60_000);
    await cluster.run(3000);
    expect([call.isSettled, member.replica.status().diskLacks]).toEqual([false, "entries"]);
    member.memory.capacityBytes += 50_000;
    await cluster.until(() => call.isSettled);
    expect(call.code).toBe("resolved");
    await cluster.until(() => member.replica.status().state === "running");
    close(member);
    const last = cluster.propose(member, "last", 60_000);
    await cluster.run(500);
    await cluster.close();
    expect([last.code, last.error.outcome]).toEqual(["stopped", "unknown"]);
  });

  test("lets what was promised into a reserve that is smaller than a segment", async () => {
    const { cluster, member } = await alone(Number.POSITIVE_INFINITY, { reserveBytes: 2560 });
    close(member);
    await fill(cluster, member);
    await cluster.run(2000);
    expect(member.replica.status()).toMatchObject({ state: "full", unpersistedBytes: 0 });
    expect(await cluster.read(member)).toEqual([big]);
    await cluster.close();
  });

  test("takes no proposals before the reserve and the next segment are back", async () => {
    const { cluster, member } = await alone(Number.POSITIVE_INFINITY);
    close(member);
    await fill(cluster, member);
    await cluster.run(500);
    const states: string[] = [];
    const enough = member.memory.bytes + segmentBytes + 8192;
    while (member.replica.status().state === "full") {
      member.memory.capacityBytes += 64;
      await cluster.run(300);
      states.push(member.replica.status().state);
      expect(member.memory.capacityBytes).toBeLessThanOrEqual(enough + 64);
    }
    expect(states.length).toBeGreaterThan(10);
    expect(kinds(member).filter((kind) => kind.startsWith("disk-"))).toEqual([
      "disk-full",
      "disk-recovered",
    ]);
    await cluster.close();
  });

  test("with a state larger than the reserve says so, and goes on once there is room", async () => {
    const { cluster, member, machine } = await alone(Number.POSITIVE_INFINITY);
    machine.stateBytes = 100_000;
    for (let number = 0; number < 20; number++) await cluster.write(member, big);
    close(member);
    await fill(cluster, member);
    await cluster.run(2000);
    expect(member.replica.status()).toMatchObject({ state: "full", diskLacks: "snapshot" });
    const failed = member.events.find(({ kind }) => kind === "snapshot-failed");
    expect(failed).toMatchObject({ error: { code: "disk_full" } });
    expect(await cluster.read(member)).toEqual([big]);
    member.memory.capacityBytes += 110_000;
    await cluster.until(() => member.replica.status().state === "running");
    await cluster.close();
  });

  test("keeps the reserve for the snapshot that frees most of the log", async () => {
    const { cluster, member, machine } = await alone(Number.POSITIVE_INFINITY);
    machine.stateBytes = 7000;
    for (let number = 0; number < 4; number++) await cluster.write(member, big);
    // It covers the first file of the log, which stays for others that may be behind.
    const early = new Watched(member.replica.snapshot());
    await cluster.until(() => early.isSettled);
    for (let number = 0; number < 36; number++) await cluster.write(member, big);
    close(member);
    // Together they need another file, at a time when none is there yet.
    const calls = Array.from({ length: 5 }, () => cluster.propose(member, big));
    await cluster.until(() => calls.every(({ isSettled }) => isSettled));
    expect(calls.map(({ code }) => code)).toEqual(calls.map(() => "resolved"));
    await cluster.until(() => member.replica.status().state === "running");
    expect(kinds(member)).toContain("disk-full");
    expect(kinds(member)).not.toContain("snapshot-failed");
    await cluster.close();
  });

  test("is no reason not to start: reads are answered, and room is made if it can be", async () => {
    const { cluster, member } = await alone(Number.POSITIVE_INFINITY);
    await cluster.write(member, "before");
    const left = await cluster.crash(1);
    await left.remove("reserve");
    await left.syncDirectory();
    left.capacityBytes = left.bytes;
    const machine = new LastCommand();
    const again = await cluster.start(1, left, { stateMachine: machine });
    expect(again.replica.status()).toMatchObject({ state: "full", diskLacks: "reserve" });
    await cluster.untilLed();
    expect(kinds(again)).toContain("disk-full");
    expect(await cluster.read(again)).toEqual(["before"]);
    const refused = cluster.propose(again, "refused");
    await cluster.settle();
    expect(refused.code).toBe("disk_full");
    left.capacityBytes = Number.POSITIVE_INFINITY;
    await cluster.until(() => again.replica.status().state === "running");
    expect(await cluster.write(again, "after")).toBe("after");
    await cluster.close();
  });

  test("that a process was killed on is full of the same after a restart, and recovers", async () => {
    const { cluster, member, machine } = await alone(Number.POSITIVE_INFINITY);
    machine.stateBytes = 100_000;
    for (let number = 0; number < 20; number++) await cluster.write(member, big);
    close(member);
    await fill(cluster, member);
    await cluster.run(350);
    const left = await cluster.crash(1, () => true);
    // The state is small again, and so its snapshot frees space.
    const again = await cluster.start(1, left, { stateMachine: new LastCommand() });
    await cluster.until(() => again.replica.status().state === "running");
    expect(left.bytes).toBeLessThanOrEqual(left.capacityBytes);
    expect(await cluster.write(again, "after")).toBe("after");
    await cluster.close();
  });
});

test("a write on a full disk waits for a snapshot that takes long, and leaves it the reserve", async () => {
  const machine = new LastCommand();
  machine.stateBytes = 7000;
  const slow: StateMachine<JournalQuery, readonly string[]> = {
    apply: (entries) => machine.apply(entries),
    query: () => machine.query(),
    snapshots: { ...machine.snapshots, save: () => slowly(machine.snapshots.save()) },
  };
  const cluster = new Cluster(1, { ...usual, stateMachine: slow, snapshotChunkBytes: 1000 });
  async function* slowly(chunks: ReturnType<MemorySnapshots["save"]>): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      for (let offset = 0; offset < chunk.length; offset += 1000) {
        await new Promise<void>((resolve) => cluster.clock.setTimer(300, resolve));
        yield chunk.subarray(offset, offset + 1000);
      }
    }
  }
  const member = await cluster.start(1);
  await cluster.untilLed();
  for (let number = 0; number < 40; number++) await cluster.write(member, big);
  close(member);
  const calls = Array.from({ length: 5 }, () => cluster.propose(member, big, 20_000));
  await cluster.until(() => calls.every(({ isSettled }) => isSettled));
  expect(calls.map(({ code }) => code)).toEqual(calls.map(() => "resolved"));
  await cluster.until(() => member.replica.status().state === "running");
  expect(kinds(member)).not.toContain("snapshot-failed");
  await cluster.close();
});

test("a full disk keeps room for the snapshot of a state machine that is behind", async () => {
  const machine = new LastCommand();
  machine.stateBytes = 4500;
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  const late: StateMachine<JournalQuery, readonly string[]> = {
    apply: async (entries) => {
      await released;
      return machine.apply(entries);
    },
    query: () => machine.query(),
    snapshots: machine.snapshots,
  };
  // After an election timeout, the leader would hold commands back, and the disk would not fill.
  const cluster = new Cluster(1, {
    ...usual,
    stateMachine: late,
    raft: { electionTimeoutTicks: 1000 },
    leadsAlone: true,
  });
  const member = await cluster.start(1);
  await cluster.until(() => member.replica.status().role === "leader");
  for (let number = 0; number < 9; number++) {
    cluster.propose(member, big, 60_000);
    await cluster.run(50);
  }
  close(member);
  await fill(cluster, member);
  await cluster.run(3000);
  release();
  await cluster.until(() => member.replica.status().state === "running");
  expect(kinds(member)).toContain("snapshot-taken");
  await cluster.close();
});

test("a write on a full disk does not wait for ever for a state machine with its own", async () => {
  const machine = new LastCommand();
  const durable = {
    apply: (entries: Parameters<LastCommand["apply"]>[0]) => machine.apply(entries),
    query: () => machine.query(),
    snapshots: {
      kind: "durable",
      // It never gets to write anything down.
      appliedIndex: () => Promise.resolve(0),
      pin: () => Promise.reject(new Error("not asked for")),
      restore: () => Promise.reject(new Error("not asked for")),
    },
  } as const;
  const cluster = new Cluster(1, { ...usual, stateMachine: durable });
  const member = await cluster.start(1);
  await cluster.untilLed();
  for (let number = 0; number < 20; number++) await cluster.write(member, big);
  close(member);
  await fill(cluster, member);
  // Ten attempts' time later what was taken goes into the reserve.
  await cluster.until(() => member.replica.status().unpersistedBytes === 0);
  expect(member.replica.status().state).toBe("full");
  await cluster.close();
});

test("an idle member whose reserve has been used up frees its sparse segment, and takes writes again", async () => {
  const memory = new MemoryDisk({ capacityBytes: 2 ** 30 });
  const disk = Object.assign(new HoldingDisk(memory), { freeBytes: () => memory.freeBytes() });
  // Only segments without a given length are sparse.
  const cluster = new Cluster(1, { segmentBytes: undefined as never, reserveBytes: 65_536 });
  const member = await cluster.start(1, memory, { disk, stateMachine: new LastCommand() });
  await cluster.untilLed();
  await cluster.write(member, "x".repeat(400_000));
  await cluster.write(member, "last");
  await cluster.done(member.replica.snapshot());
  await cluster.done(member.components.snapshots.compactor.compactAll());
  await cluster.done(member.components.reserve.giveUp());
  memory.capacityBytes = memory.bytes + 40_000;
  await cluster.within(10_000, () => kinds(member).includes("disk-recovered"));
  expect(await cluster.write(member, "more")).toBe("more");
  const again = await cluster.start(1, await cluster.crash(1), { stateMachine: new LastCommand() });
  expect(await cluster.read(again)).toEqual(["more"]);
  await cluster.close();
});
