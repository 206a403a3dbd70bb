import {
  confStateOf,
  type EntryId,
  joiningSnapshot,
  newEntry,
  snapshotAtStart,
  type Storage,
} from "@quorate/core";
import { expect, test } from "vitest";
import { fileName } from "../files/name.ts";
import { MemoryDisk } from "../testing/memory-disk.ts";
import { openWal, type OpenedWal } from "./open.ts";
import type { SnapshotStore } from "../snapshots/store.ts";
import { namesWithoutMark } from "../../test/harness.ts";

const options = {
  identity: { clusterId: "test", nodeId: 1 },
  incarnation: new Uint8Array(16).fill(5),
  segmentBytes: 2048,
};
const start = { snapshot: snapshotAtStart(confStateOf([1, 2, 3])), members: Uint8Array.of(1, 2) };
const losesAll = (): boolean => false;
const firstSegment = fileName("wal", 1);
const firstSnapshot = fileName("snap", 1);

async function store(snapshots: SnapshotStore, id: EntryId): Promise<void> {
  const writer = await snapshots.create({
    snapshot: { ...id, confState: confStateOf([1, 2, 3]) },
    members: Uint8Array.of(id.index),
    id: new Uint8Array(16),
    external: true,
  });
  await writer.commit();
}

/** A log of `count` entries of term 1, with the first `commitIndex` committed, and a snapshot of `id`. */
async function diskWith(count: number, commitIndex: number, id: EntryId): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  const { wal, snapshots } = await openWal(disk, options);
  for (let index = 1; index <= count; index++) {
    const entry = newEntry({ term: 1, index }, "command", new Uint8Array(200));
    await wal.append({ entries: [entry], hardState: { term: 1, vote: 2, commitIndex: 0 } });
  }
  await wal.append({ entries: [], hardState: { term: 1, vote: 2, commitIndex } });
  await store(snapshots, id);
  await wal.close();
  await snapshots.close();
  return disk;
}

async function reopen(disk: MemoryDisk): Promise<OpenedWal> {
  return await openWal(disk, options);
}

/** The base, the number of entries, and the hard state: easy to compare. */
function summary({ base, entries, hardState }: Storage): readonly number[] {
  const { term, vote, commitIndex } = hardState;
  return [base.term, base.index, entries.length, term, vote, commitIndex];
}

test("openWal returns no more than it is told to of what a snapshot covers", async () => {
  const disk = await diskWith(40, 40, { term: 1, index: 30 });
  const open = async (coveredBytesMax?: number) => {
    const limit = coveredBytesMax === undefined ? {} : { coveredBytesMax };
    const { wal, snapshots, storage } = await openWal(disk, { ...options, ...limit });
    await Promise.all([wal.close(), snapshots.close()]);
    expect(storage.entries[0]?.index).toBe(storage.base.index + 1);
    expect(storage.entries.at(-1)?.index).toBe(40);
    return storage.base;
  };
  // An entry counts 456 bytes. Once there are too many, half of them go.
  expect(await open()).toEqual({ term: 0, index: 0 });
  expect(await open(456 * 30)).toEqual({ term: 0, index: 0 });
  expect(await open(456 * 30 - 1)).toEqual({ term: 1, index: 16 });
  expect(await open(0)).toEqual({ term: 1, index: 30 });
});

test("openWal keeps what replaces entries of which it has dropped some", async () => {
  const disk = new MemoryDisk();
  const { wal, snapshots } = await openWal(disk, options);
  const append = async (term: number, from: number, to: number): Promise<void> => {
    const entries = Array.from({ length: to - from + 1 }, (_, at) =>
      newEntry({ term, index: from + at }, "command", new Uint8Array(200)),
    );
    await wal.append({ entries, hardState: { term, vote: 2, commitIndex: 0 } });
  };
  for (let index = 1; index <= 20; index++) await append(1, index, index);
  await append(2, 5, 25);
  await store(snapshots, { term: 2, index: 22 });
  await Promise.all([wal.close(), snapshots.close()]);
  const { storage } = await openWal(disk, { ...options, coveredBytesMax: 456 * 10 });
  const ids = storage.entries.map(({ term, index }) => `${term}/${index}`);
  expect(ids.slice(-3)).toEqual(["2/23", "2/24", "2/25"]);
  expect(storage.base).toEqual({ term: 2, index: 25 - ids.length });
  expect(new Set(storage.entries.map(({ term }) => term))).toEqual(new Set([2]));
});

test("openWal makes durable what a node starts from, and then ignores what it is told", async () => {
  const disk = new MemoryDisk();
  const first = await openWal(disk, { ...options, start });
  expect(first.storage).toMatchObject({ snapshot: start.snapshot, entries: [] });
  expect(first.members).toEqual(start.members);
  expect(first.snapshots.newest).toMatchObject({ contentBytes: 0, external: false });

  const left = disk.afterPowerLoss(losesAll);
  const other = { snapshot: joiningSnapshot, members: new Uint8Array(9) };
  for (const again of [{}, { start: other }]) {
    const { storage, members, snapshots, wal } = await openWal(left, { ...options, ...again });
    expect(storage.snapshot).toEqual(start.snapshot);
    expect(members).toEqual(start.members);
    await wal.close();
    await snapshots.close();
  }
  expect((await left.list()).toSorted()).toEqual([firstSnapshot, firstSegment]);
});

test("openWal stores what a joining node starts from", async () => {
  const disk = new MemoryDisk();
  await openWal(disk, {
    ...options,
    start: { snapshot: joiningSnapshot, members: new Uint8Array(0) },
  });
  expect((await reopen(disk.afterPowerLoss(losesAll))).storage.snapshot).toEqual(joiningSnapshot);
});

test("openWal stores what a node starts from beside a log that has none", async () => {
  const disk = new MemoryDisk();
  const { wal } = await reopen(disk);
  const entry = newEntry({ term: 1, index: 1 }, "no-op");
  await wal.append({ entries: [entry], hardState: { term: 1, vote: 1, commitIndex: 1 } });
  await wal.close();
  const { storage, members } = await openWal(disk, { ...options, start });
  expect(storage.snapshot).toEqual(start.snapshot);
  expect(storage.entries.length).toBe(1);
  expect(members).toEqual(start.members);
});

test.each([
  ["an index", { term: 1, index: 1, confState: confStateOf([1]) }],
  ["no configuration that can be", { ...joiningSnapshot, confState: confStateOf([0]) }],
])("openWal refuses to start from a snapshot with %s", async (_, snapshot) => {
  const disk = new MemoryDisk();
  const wrong = { snapshot, members: new Uint8Array(0) };
  await expect(openWal(disk, { ...options, start: wrong })).rejects.toThrow(
    "invalid_options: start",
  );
  expect(await disk.list()).toEqual([]);
});

test.each([
  ["is not reached by the log", { term: 3, index: 8 }, [3, 8, 0, 3, 0, 8]],
  ["is not reached, of the present term", { term: 1, index: 8 }, [1, 8, 0, 1, 2, 8]],
  ["contradicts its last entry", { term: 2, index: 5 }, [2, 5, 0, 2, 0, 5]],
  ["contradicts an entry in it", { term: 2, index: 3 }, [2, 3, 0, 2, 0, 3]],
])("openWal resets the log for a snapshot that %s", async (_, id, wanted) => {
  const disk = await diskWith(5, 2, id);
  for (let again = 0; again < 2; again++) {
    const { storage, wal } = await reopen(disk);
    expect(summary(storage)).toEqual(wanted);
    expect(storage.snapshot).toMatchObject(id);
    expect(wal.base).toEqual(id);
    await wal.close();
  }
  const { wal, storage } = await reopen(disk.afterPowerLoss(losesAll));
  const next = newEntry({ term: 3, index: id.index + 1 }, "no-op");
  await wal.append({ entries: [next], hardState: { ...storage.hardState, term: 3, vote: 0 } });
});

test.each([
  ["its last entry", { term: 1, index: 5 }, [0, 0, 5, 1, 2, 5]],
  ["an entry beyond the stored commit index", { term: 1, index: 3 }, [0, 0, 5, 1, 2, 3]],
  ["an entry before that", { term: 1, index: 1 }, [0, 0, 5, 1, 2, 2]],
])("openWal keeps a log that holds the entry of its snapshot: %s", async (_, id, wanted) => {
  const disk = await diskWith(5, 2, id);
  const { storage, wal } = await reopen(disk);
  expect(summary(storage)).toEqual(wanted);
  // What the snapshot says about the commit index binds later appends.
  const back = { entries: [], hardState: { ...storage.hardState, commitIndex: id.index - 1 } };
  await expect(wal.append(back)).rejects.toThrow("the commit index goes back");
});

test("openWal refuses a log that has committed another entry than its snapshot", async () => {
  const disk = await diskWith(5, 3, { term: 2, index: 3 });
  const before = disk.operationCount;
  await expect(reopen(disk)).rejects.toThrow(
    `corrupt: ${firstSnapshot}, byte 0: the snapshot ends at 2/3, but the log has committed 1/3;`,
  );
  expect(disk.operationCount).toBe(before);
});

/** A disk whose log was compacted beyond its first snapshot, with the bytes of that. */
async function compacted(): Promise<{ readonly disk: MemoryDisk; readonly old: Uint8Array }> {
  const disk = await diskWith(20, 20, { term: 1, index: 4 });
  const old = disk.readFile(firstSnapshot);
  const { wal, snapshots } = await reopen(disk);
  await store(snapshots, { term: 1, index: 18 });
  expect((await wal.compact(18)).index).toBeGreaterThan(4);
  await snapshots.prune();
  return { disk, old };
}

test("openWal refuses a log that begins beyond the newest snapshot", async () => {
  const { disk, old } = await compacted();
  expect((await reopen(disk.afterKill())).storage.snapshot?.index).toBe(18);
  await disk.remove(fileName("snap", 2));
  disk.writeFile(firstSnapshot, old);
  await expect(reopen(disk)).rejects.toThrow(
    /corrupt: 0+1\.qsnap, byte 0: the snapshot ends at 1\/4, but the log begins after 1\/\d+; restore/,
  );
});

test("openWal refuses a log that begins after an entry, without a snapshot", async () => {
  const { disk } = await compacted();
  await disk.remove(fileName("snap", 2));
  await expect(openWal(disk, { ...options, start })).rejects.toThrow(
    /corrupt: [0-9a-f]{16}\.wal, byte 1024: the log begins after 1\/\d+, but there is no snapshot/,
  );
});

test("openWal refuses a snapshot whose log is gone", async () => {
  const disk = new MemoryDisk();
  await openWal(disk, { ...options, start });
  await disk.remove(firstSegment);
  await expect(reopen(disk)).rejects.toThrow(
    `corrupt: ${firstSegment}, byte 0: the log of ${firstSnapshot} is gone`,
  );
});

test("openWal says how to correct a wrong cluster id, and a wrong directory", async () => {
  const disk = new MemoryDisk();
  await (await reopen(disk)).wal.close();
  const open = (clusterId: string, nodeId: number) =>
    openWal(disk, { ...options, identity: { clusterId, nodeId } });
  await expect(open("tess", 1)).rejects.toThrow("correct its cluster id, or give it a directory");
  await expect(open("test", 2)).rejects.toThrow("started on it: give it a directory of its own");
});

test("openWal refuses the snapshots of another node, cluster or log", async () => {
  for (const other of [
    { identity: { clusterId: "test", nodeId: 2 } },
    { identity: { clusterId: "tess", nodeId: 1 } },
    { incarnation: new Uint8Array(16).fill(6) },
  ]) {
    const theirs = new MemoryDisk();
    await openWal(theirs, { ...options, ...other, start });
    const disk = new MemoryDisk();
    await (await reopen(disk)).wal.close();
    disk.writeFile(firstSnapshot, theirs.readFile(firstSnapshot));
    await expect(reopen(disk)).rejects.toMatchObject({ code: "wrong_identity" });
  }
});

test("openWal refuses a snapshot under another's name", async () => {
  const disk = await diskWith(1, 1, { term: 1, index: 1 });
  await disk.rename(firstSnapshot, fileName("snap", 2));
  await expect(reopen(disk)).rejects.toThrow("this is snapshot 1 under another one's name");
});

test("openWal gives the snapshot of an earlier release the present ending, durably", async () => {
  const disk = await diskWith(1, 1, { term: 1, index: 1 });
  await disk.rename(firstSnapshot, "0000000000000001.snap");
  await disk.syncDirectory();
  const { snapshots } = await reopen(disk);
  const left = await namesWithoutMark(disk.afterPowerLoss(losesAll));
  expect(left).toEqual(["0000000000000001.qsnap", firstSegment]);
  expect(snapshots.newestName).toBe(left[0]);
});

test("openWal keeps the earlier name of a snapshot if the disk is too full to rename it", async () => {
  const disk = await diskWith(1, 1, { term: 1, index: 1 });
  await disk.rename(firstSnapshot, "0000000000000001.snap");
  disk.intercept = ({ kind }) => (kind === "rename" ? "full" : undefined);
  expect((await reopen(disk)).snapshots.newestName).toBe("0000000000000001.snap");
});

test.for([
  [1, 2],
  [2, 1],
] as const)(
  "openWal keeps the newer of two snapshots of one number (%i, %i)",
  async ([present, earlier]) => {
    const disk = await diskWith(2, 2, { term: 1, index: present });
    const other = await diskWith(2, 2, { term: 1, index: earlier });
    disk.writeFile("0000000000000001.snap", other.readFile(firstSnapshot));
    expect((await reopen(disk)).snapshots.newest?.snapshot.index).toBe(2);
  },
);

test("openWal removes unfinished snapshots without reading them", async () => {
  const disk = await diskWith(1, 1, { term: 1, index: 1 });
  disk.writeFile(`${fileName("snap", 2)}.tmp`, new Uint8Array(10));
  disk.writeFile(`${fileName("snap", 9)}.tmp`, disk.readFile(firstSnapshot));
  const { snapshots } = await reopen(disk);
  const left = await namesWithoutMark(disk.afterPowerLoss(losesAll));
  expect(left).toEqual([firstSnapshot, firstSegment]);
  expect(snapshots.newest?.snapshot.index).toBe(1);
});

test("openWal opens a log on a full disk that copies on write, with the help of the reserve", async () => {
  const disk = new MemoryDisk({ copiesOnWrite: true });
  const reserving = { ...options, reserveBytes: 4096 };
  const { wal, snapshots } = await openWal(disk, reserving);
  const entry = newEntry({ term: 1, index: 1 }, "command", new Uint8Array(200));
  await wal.append({ entries: [entry], hardState: { term: 1, vote: 2, commitIndex: 0 } });
  await Promise.all([wal.close(), snapshots.close()]);
  disk.capacityBytes = disk.bytes;
  const { storage, reserve } = await openWal(disk, reserving);
  expect(storage.entries).toHaveLength(1);
  expect(reserve.isWhole).toBe(true);
});
