import {
  confStateOf,
  entryOverheadBytes,
  newEntry,
  RaftNode,
  totalEntryBytes,
} from "@quorate/core";
import { openWal } from "@quorate/wal";
import { MemoryDisk } from "@quorate/wal/testing";
import { expect, test } from "vitest";
import { fakeComponents } from "../../test/fake-components.ts";
import { validateSnapshotOptions } from "../options/snapshots.ts";
import { ManualClock } from "../testing/manual-clock.ts";
import { LogCompactor } from "./log-compactor.ts";

test("a full disk keeps evicted entries until they are applied, even if a snapshot covers them", async () => {
  const identity = { clusterId: "test", nodeId: 1 };
  const options = { identity, incarnation: new Uint8Array(16), segmentBytes: 2048, tailBytes: 0 };
  const disk = new MemoryDisk();
  const { wal } = await openWal(disk, options);
  for (let index = 1; index <= 20; index++) {
    const entries = [newEntry({ term: 1, index }, "command", new Uint8Array(300))];
    await wal.append({ entries, hardState: { term: 1, vote: 0, commitIndex: index } });
  }
  const { wal: log, snapshots: store, storage } = await openWal(disk.afterKill(), options);
  const node = new RaftNode(1, [2], { storage });
  // A leader has sent this, and the node goes on to apply its own log, which holds the same.
  const snapshot = { term: 1, index: 20, confState: confStateOf([1, 2]) };
  const [members, id] = [new Uint8Array(0), new Uint8Array(16)];
  await (await store.create({ snapshot, members, id, external: false })).commit();
  const compactor = new LogCompactor(
    validateSnapshotOptions({}),
    fakeComponents({
      node,
      store,
      log,
      snapshots: { sender: { neededIndex: Infinity, sentBytes: 0 } },
      disk: { guard: { hasAmpleSpace: true } },
      witnesses: {},
      loop: { onStorageFailed: (error) => expect.unreachable(String(error)) },
    }),
    0,
  );
  await compactor.compactAll();
  expect(log.base.index).toBe(0);
  node.advance(node.ready());
  await compactor.compactAll();
  expect(log.base.index).toBeGreaterThan(10);
});

test.each([
  { options: {}, keptMiB: 256 + 4 * 100 },
  { options: { snapshotKeepBytesMax: 2 ** 28 }, keptMiB: 256 },
])(
  "only the default limit grows with the snapshot that was sent: %o",
  async ({ options, keptMiB }) => {
    const identity = { clusterId: "test", nodeId: 1 };
    const opened = await openWal(new MemoryDisk(), { identity, incarnation: new Uint8Array(16) });
    const data = new Uint8Array(2 ** 20 - entryOverheadBytes);
    const entries = Array.from({ length: 1000 }, (_, place) =>
      newEntry({ term: 1, index: place + 1 }, "command", data),
    );
    const snapshot = { term: 1, index: 1000, confState: confStateOf([1, 2]) };
    const [members, id] = [new Uint8Array(0), new Uint8Array(16)];
    await (await opened.snapshots.create({ snapshot, members, id, external: true })).commit();
    const storage = {
      ...opened.storage,
      entries,
      hardState: { term: 1, vote: 0, commitIndex: 1000 },
    };
    const node = new RaftNode(1, [2], { storage, appliedIndex: 1000 });
    const clock = new ManualClock();
    const sender = { neededIndex: 0, sentBytes: 100 * 2 ** 20 };
    const compactor = new LogCompactor(
      validateSnapshotOptions(options),
      fakeComponents({
        node,
        store: opened.snapshots,
        log: opened.wal,
        clock,
        snapshots: { sender },
        disk: { guard: { hasAmpleSpace: true } },
        witnesses: {},
        loop: { onStorageFailed: (error) => expect.unreachable(String(error)) },
      }),
      0,
    );
    compactor.add(entries, totalEntryBytes(entries));
    compactor.compact();
    expect(1001 - node.firstIndex).toBe(keptMiB);
    // What exceeds the usual limit goes without another snapshot.
    sender.neededIndex = 1000;
    clock.advance(10_000);
    expect(1001 - node.firstIndex).toBeLessThanOrEqual(256);
    expect(clock.timerCount).toBe(0);
    await compactor.stop();
  },
);
