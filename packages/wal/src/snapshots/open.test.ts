import { confStateOf, RaftError } from "@quorate/core";
import { expect, test } from "vitest";
import { MemoryDisk } from "../testing/memory-disk.ts";
import { newestSnapshotName, openSnapshot } from "./open.ts";
import { openWal, type OpenedWal } from "../log/open.ts";
import { snapshotName } from "./file.ts";

const identity = { clusterId: "test", nodeId: 7 };
const incarnation = new Uint8Array(16).fill(5);

async function open(disk: MemoryDisk): Promise<OpenedWal> {
  return await openWal(disk, { identity, incarnation, segmentBytes: 2048 });
}

async function store({ snapshots }: OpenedWal, index: number, content: string): Promise<void> {
  const snapshot = { term: 1, index, confState: confStateOf([1, 2, 3]) };
  const id = new Uint8Array(16).fill(index);
  const writer = await snapshots.create({
    snapshot,
    members: Uint8Array.of(9),
    id,
    external: false,
  });
  await writer.write(Buffer.from(content));
  await writer.commit();
}

test("openSnapshot reads a snapshot under another name, away from its log", async () => {
  const disk = new MemoryDisk();
  const log = await open(disk);
  await store(log, 4, "the state");
  await disk.rename(snapshotName(1), "backup");

  const opened = await openSnapshot(disk, "backup");
  expect([opened.identity, opened.incarnation]).toEqual([identity, incarnation]);
  const { stored } = opened.reader;
  expect([stored.snapshot.index, stored.contentBytes, [...stored.members]]).toEqual([4, 9, [9]]);
  const chunks = await Array.fromAsync(opened.reader.chunks());
  expect(Buffer.concat(chunks).toString()).toBe("the state");
  await opened.reader.close();
});

test("openSnapshot refuses what is no snapshot, and leaves no file open", async () => {
  const disk = new MemoryDisk();
  const file = await disk.create("backup");
  await file.write(0, [new Uint8Array(2000)]);
  await file.close();
  await expect(openSnapshot(disk, "backup")).rejects.toThrow(
    /^corrupt: backup, byte 0: this is not a snapshot of a log; use another copy/,
  );
  await expect(openSnapshot(disk, "missing")).rejects.toBeInstanceOf(RaftError);
});

test("newestSnapshotName finds the one with the highest index while the log is in use", async () => {
  const disk = new MemoryDisk();
  expect(await newestSnapshotName(disk)).toBeUndefined();
  const log = await open(disk);
  expect(await newestSnapshotName(disk)).toBeUndefined();
  await store(log, 4, "first");
  await store(log, 9, "second");
  await store(log, 9, "the same again");
  await store(log, 6, "late");
  const half = { term: 1, index: 20, confState: confStateOf([1]) };
  await log.snapshots.create({
    snapshot: half,
    members: new Uint8Array(0),
    id: new Uint8Array(16),
    external: false,
  });
  expect(await newestSnapshotName(disk)).toBe(snapshotName(3));
});
