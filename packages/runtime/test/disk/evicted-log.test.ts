import { RaftError } from "@quorate/core";
import type { Disk, DiskFile } from "@quorate/runtime";
import { MemoryDisk } from "@quorate/wal/testing";
import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { shortTailBytes, sliceCountMax } from "../../src/disk/log-reader.ts";
import { Cluster, type ClusterOptions, type Member } from "../cluster.ts";
import { LastCommand } from "../last-command.ts";

const small = { logTailBytes: 1000, segmentBytes: 2048 } as const;
const texts = Array.from({ length: 40 }, (_, number) => `${number}`.padEnd(100, "."));

/** Three replicas, of which `behind` is down, and has missed `texts`. */
async function withFollowerBehind(optionsOf: () => ClusterOptions = () => ({})) {
  const cluster = new Cluster(3, small);
  for (const id of cluster.voters) await cluster.start(id, undefined, optionsOf());
  await cluster.untilLed();
  await cluster.run(1500);
  const { leader } = cluster;
  const [behind, other] = cluster.followers;
  if (behind === undefined || other === undefined) return expect.unreachable();
  const memory = await cluster.crash(behind.id);
  for (const text of texts) await cluster.write(leader, text);
  const bringBack = (): Promise<Member> => cluster.start(behind.id, memory, optionsOf());
  return { cluster, leader, other, bringBack };
}

function damageFirstBatchOf({ memory }: Pick<Member, "memory">, name: string): void {
  const bytes = memory.readFile(name);
  bytes[1150] = (bytes[1150] ?? 0) ^ 1;
  memory.writeFile(name, bytes);
}

async function segmentOf({ memory }: Member, place: number): Promise<string> {
  const names = (await memory.list()).filter((name) => name.endsWith(".wal")).toSorted();
  return names[place] ?? expect.unreachable();
}

function failureOf({ events }: Member): Error | undefined {
  return events.find((event) => event.kind === "failed")?.error;
}

test("a follower that is far behind catches up from the leader's disk", async () => {
  const { cluster, leader, bringBack } = await withFollowerBehind();
  expect(leader.replica.status().memory.logBytes).toBeLessThan(8000);
  expect(await cluster.read(await bringBack())).toEqual(texts);
  await cluster.close();
});

test("only a leader keeps more than a short tail, and only while a follower lacks it", async () => {
  const cluster = await Cluster.ready(3, { segmentBytes: 1024 * 1024 });
  const { leader } = cluster;
  const tailsAfterWrites = async (): Promise<string[]> => {
    for (let count = 0; count < 20; count++) await cluster.write(leader, "x".repeat(100_000));
    await cluster.run(200);
    return [leader, ...cluster.others(leader)].map(({ raft }) => {
      const count = raft.lastIndex - raft.evictedIndex;
      return count * 100_000 <= shortTailBytes ? "short" : count >= 20 ? "all" : "some";
    });
  };
  expect(await tailsAfterWrites()).toEqual(["short", "short", "short"]);
  await cluster.crash(cluster.followers[0]?.id ?? 0);
  expect(await tailsAfterWrites()).toEqual(["all", "short"]);
  await cluster.close();
});

longTest(
  "a follower catches up on several pieces, and applies them again after a crash",
  async () => {
    const { cluster, leader, bringBack } = await withFollowerBehind();
    const many = Array.from({ length: 3 * sliceCountMax }, (_, number) => `${number}`);
    await cluster.done(Promise.all(many.map((text) => leader.replica.propose(text))));
    const behind = await bringBack();
    expect(await cluster.read(behind)).toEqual([...texts, ...many]);
    const again = await cluster.start(behind.id, await cluster.crash(behind.id));
    expect(await cluster.read(again)).toEqual([...texts, ...many]);
    await cluster.close();
  },
);

test("a log that is longer than the memory starts, is applied, and takes more", async () => {
  const stateMachine = Object.assign(new LastCommand(), { snapshots: undefined });
  const options = { ...small, memoryBytesMax: 20_000 };
  const cluster = new Cluster(1, options);
  const own = { stateMachine: Object.assign(stateMachine, { memoryBytes: () => 0 }) };
  const member = await cluster.start(1, undefined, own);
  await cluster.untilLed();
  const written = Array.from({ length: 300 }, (_, number) => `${number}`);
  for (const text of written) await cluster.write(member, text);
  const restarted = await cluster.start(1, await cluster.crash(1));
  await cluster.untilLed();
  await cluster.write(restarted, "more");
  expect(await cluster.read(restarted)).toEqual([...written, "more"]);
  await cluster.close();
});

test("a leader goes on while it reads, and may be replaced meanwhile", async () => {
  const { cluster, leader, other, bringBack } = await withFollowerBehind();
  leader.disk.holdsReads = true;
  const behind = await bringBack();
  await cluster.until(() => leader.disk.heldReadCount > 0);
  await cluster.write(leader, "meanwhile");
  await cluster.done(leader.replica.transferLeadership(other.id));
  await cluster.write(other, "later");
  leader.disk.release();
  for (const member of [behind, leader]) {
    expect(await cluster.read(member)).toEqual([...texts, "meanwhile", "later"]);
  }
  await cluster.close();
});

test("the end of a log is replaced while its beginning is read for the state machine", async () => {
  const { cluster, leader, other, bringBack } = await withFollowerBehind();
  await cluster.read(await bringBack());
  cluster.hub.isolate(leader.id);
  cluster.propose(leader, "lost");
  await cluster.run(50);
  const lostIndex = leader.replica.status().last.index;
  const memory = await cluster.crash(leader.id);
  await cluster.untilLed();
  await cluster.write(other, "kept");
  const again = await cluster.start(leader.id, memory, { raft: { applyBytesMax: 200 } });
  again.disk.holdsReads = true;
  cluster.hub.rejoin(leader.id);
  await cluster.until(() => again.replica.status().commitIndex > lostIndex);
  expect(again.disk.heldReadCount).toBe(1);
  again.disk.release();
  expect(await cluster.read(again)).toEqual([...texts, "kept"]);
  await cluster.close();
});

test("a log is compacted while it is read, and the follower gets a snapshot", async () => {
  const optionsOf = () => ({
    stateMachine: new LastCommand(),
    snapshotTailBytes: 0,
    snapshotKeepBytesMax: 0,
  });
  const { cluster, leader, bringBack } = await withFollowerBehind(optionsOf);
  leader.disk.holdsReads = true;
  const behind = await bringBack();
  await cluster.until(() => leader.disk.heldReadCount > 0);
  await cluster.done(leader.replica.snapshot());
  leader.disk.release();
  expect(await cluster.read(behind)).toEqual(texts.slice(-1));
  expect(behind.replica.status().counters.snapshots.restored).toBe(1);
  await cluster.close();
});

test("a follower gets a snapshot if a full disk has taken the entries that were kept for it", async () => {
  const optionsOf = () => ({ stateMachine: new LastCommand(), reserveBytes: 8192 });
  const { cluster, leader, bringBack } = await withFollowerBehind(optionsOf);
  const first = await segmentOf(leader, 0);
  leader.memory.capacityBytes = leader.memory.bytes;
  while ((await leader.memory.list()).includes(first)) {
    cluster.propose(leader, "x".repeat(100));
    await cluster.run(20);
  }
  leader.memory.capacityBytes = Infinity;
  await cluster.until(() => leader.events.some(({ kind }) => kind === "disk-recovered"));
  await cluster.write(leader, "last");
  expect(leader.replica.status()).toMatchObject({ role: "leader", firstIndex: 1 });
  const behind = await bringBack();
  expect(await cluster.read(behind)).toEqual(["last"]);
  expect(behind.replica.status().counters.snapshots.restored).toBe(1);
  await cluster.close();
});

test("a leader that cannot read its log says so, and sends the entries once it can", async () => {
  const { cluster, leader, bringBack } = await withFollowerBehind();
  leader.memory.open = () => Promise.reject(new RaftError("storage_failed", "input/output error"));
  const behind = await bringBack();
  await cluster.until(() => leader.replica.status().failingTasks?.[0]?.name === "read-log");
  Reflect.deleteProperty(leader.memory, "open");
  await cluster.until(() => behind.journal.commands.length === texts.length);
  expect(failureOf(leader)).toBeUndefined();
  await cluster.close();
});

test("a leader that finds damage stops, and is repaired from the disks of the others", async () => {
  const { cluster, leader, bringBack } = await withFollowerBehind();
  const name = await segmentOf(leader, 4);
  damageFirstBatchOf(leader, name);
  const behind = await bringBack();
  await cluster.until(() => behind.journal.commands.length === texts.length);
  expect(behind.journal.commands).toEqual(texts);
  expect(failureOf(leader)?.message).toContain(`storage_failed: corrupt: ${name}, byte 1024`);
  const repaired = await cluster.done(cluster.start(leader.id, await cluster.crash(leader.id)));
  expect(await cluster.read(repaired)).toEqual(texts);
  await cluster.close();
});

test("closing waits for a read", async () => {
  const { cluster, leader, bringBack } = await withFollowerBehind();
  leader.disk.holdsReads = true;
  await bringBack();
  await cluster.until(() => leader.disk.heldReadCount > 0);
  let isClosed = false;
  void leader.replica.close().then(() => (isClosed = true));
  await cluster.run(1000);
  expect(isClosed).toBe(false);
  await cluster.close();
});

test("a program's own disk is never asked to open a file twice, so its log stays in memory", async () => {
  const exclusive = (memory: MemoryDisk): Disk => {
    const names = new Set<string>();
    const held = async (name: string, opening: () => Promise<DiskFile>): Promise<DiskFile> => {
      if (names.has(name)) throw new RaftError("storage_failed", `${name} is open already`);
      const file = await opening();
      const close = file.close.bind(file);
      names.add(name);
      return Object.assign(file, { close: () => close().finally(() => names.delete(name)) });
    };
    return {
      list: () => memory.list(),
      create: (name) => held(name, () => memory.create(name)),
      open: (name) => held(name, () => memory.open(name)),
      rename: (from, to) => memory.rename(from, to),
      remove: (name) => memory.remove(name),
      syncDirectory: () => memory.syncDirectory(),
    };
  };
  const cluster = new Cluster(1, { logTailBytes: 1000, segmentBytes: 65_536 });
  const memory = new MemoryDisk();
  const member = await cluster.start(1, memory, { disk: exclusive(memory) });
  await cluster.untilLed();
  for (const text of texts) await cluster.write(member, text);
  const { logBytes } = member.replica.status().memory;
  const left = await cluster.crash(1);
  const restarted = await cluster.start(1, left, { disk: exclusive(left) });
  await cluster.run(1000);
  expect(failureOf(restarted)).toBeUndefined();
  expect(await cluster.read(restarted)).toEqual(texts);
  expect(logBytes).toBeGreaterThan(texts.length * 372);
  await cluster.close();
});
