import { confStateOf } from "@quorate/core";
import { crc32c } from "@quorate/wire";
import { expect, test } from "vitest";
import type { Disk } from "../files/disk.ts";
import { MemoryDisk } from "../testing/memory-disk.ts";
import { DiskSnapshotStore } from "./disk-store.ts";
import type { SnapshotWriter } from "./store.ts";

const mebi = 1024 * 1024;
const owner = { identity: { clusterId: "test", nodeId: 1 }, incarnation: new Uint8Array(16) };
const metadata = {
  snapshot: { term: 1, index: 5, confState: confStateOf([1]) },
  members: new Uint8Array(0),
  id: new Uint8Array(16),
  external: false,
};
const piece = new Uint8Array(mebi).map((_, i) => i ^ (i >> 8) ^ (i >> 16));

interface Held {
  readonly disk: MemoryDisk;
  readonly store: DiskSnapshotStore;
  readonly writer: SnapshotWriter;
  /** Lets all syncs go on. */
  readonly release: () => void;
}

/** A writer that has taken 6 MiB, while its first sync has not ended. Calls on its file must not overlap. */
async function heldWriter(beforeRemoval = async (): Promise<void> => {}): Promise<Held> {
  const disk = new MemoryDisk();
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  let isBusy = false;
  const alone = async (call: () => Promise<void>): Promise<void> => {
    expect(isBusy).toBe(false);
    isBusy = true;
    await call().finally(() => (isBusy = false));
  };
  const holding: Disk = {
    list: () => disk.list(),
    open: (name) => disk.open(name),
    rename: (from, to) => disk.rename(from, to),
    remove: (name) => beforeRemoval().then(() => disk.remove(name)),
    syncDirectory: () => disk.syncDirectory(),
    create: async (name) => {
      const file = await disk.create(name);
      return {
        ...file,
        write: (offset, chunks) => alone(() => file.write(offset, chunks)),
        sync: () => alone(() => released.then(() => file.sync())),
        close: () => alone(() => file.close()),
      };
    },
  };
  const store = new DiskSnapshotStore(holding, owner, [], { lend: (work) => work() });
  const writer = await store.create(metadata);
  for (let count = 0; count < 6; count++) await writer.write(piece);
  return { disk, store, writer, release };
}

test("a writer takes up to 4 MiB while the disk syncs, and stores all in order", async () => {
  const { store, writer, release } = await heldWriter();
  const writes = [1, 2, 3, 4].map(() => writer.write(piece));
  await expect.poll(() => writer.written).toBe(8 * mebi);
  release();
  await Promise.all(writes);
  const stored = await writer.commit();
  let [count, checksum] = [0, 0];
  for await (const chunk of (await store.read(stored)).chunks()) {
    expect(crc32c(chunk)).toBe(crc32c(piece));
    [count, checksum] = [count + 1, crc32c(chunk, checksum)];
  }
  expect([count, checksum]).toEqual([10, stored.checksum]);
  await store.close();
});

test.each([
  ["commit", "storage_failed"],
  ["abort", undefined],
] as const)(
  "a sync that fails in the background is not repeated by %s, and ends only its snapshot",
  async (call, code) => {
    const { disk, store, writer, release } = await heldWriter();
    disk.intercept = ({ kind }) => {
      if (kind !== "sync") return undefined;
      disk.intercept = undefined;
      return "fail";
    };
    const ending = writer[call]().catch((error: unknown) => error);
    release();
    expect(await ending).toEqual(code && expect.objectContaining({ code }));
    expect(await disk.list()).toEqual([]);
    expect(await (await store.create(metadata)).commit()).toBe(store.newest);
  },
);

test("a writer that finds no room in the background gives its room back unasked", async () => {
  const { disk, store, writer, release } = await heldWriter();
  disk.capacityBytes = disk.bytes;
  release();
  await expect.poll(() => disk.bytes).toBe(0);
  await expect(writer.commit()).rejects.toMatchObject({ code: "disk_full" });
  expect(store.unfinishedBytes).toBe(0);
});

test("a store that is closed waits for a sync in the background, and leaves nothing", async () => {
  const { disk, store, release } = await heldWriter();
  const closing = store.close();
  release();
  await closing;
  expect(await disk.list()).toEqual([]);
});

test("a store that is closed waits for a writer that is giving its room back unasked", async () => {
  let remove: (() => void) | undefined;
  const { disk, store, release } = await heldWriter(() => new Promise((done) => (remove = done)));
  disk.capacityBytes = disk.bytes;
  release();
  await expect.poll(() => remove).toBeDefined();
  const bytesAtClose = store.close().then(() => disk.bytes);
  // Time enough for a store that waits for nothing.
  for (let count = 0; count < 100; count++) await Promise.resolve();
  remove?.();
  expect(await bytesAtClose).toBe(0);
});
