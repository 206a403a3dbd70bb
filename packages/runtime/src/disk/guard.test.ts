import { setImmediate } from "node:timers/promises";
import { newEntry, RaftError } from "@quorate/core";
import { openWal, type OpenedWal } from "@quorate/wal";
import { MemoryDisk } from "@quorate/wal/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import { fakeComponents } from "../../test/fake-components.ts";
import type { Components } from "../loop/components.ts";
import { growingOptions, walOptions } from "../../../wal/test/harness.ts";
import { ManualClock } from "../testing/manual-clock.ts";
import { DiskBudget } from "./budget.ts";
import { DiskGuard } from "./guard.ts";

/** What the snapshots of a node do. By default none is being taken, and none frees anything. */
interface Snapshots {
  readonly isBusy?: () => boolean;
  /** Whether one from the leader is being written. */
  readonly isReceiving?: () => boolean;
  readonly compact?: (extent: string) => Promise<boolean>;
  /** By how much the next one is longer than the newest. */
  readonly growthBytes?: number;
}

/** The components of a node that is alone. */
function componentsWith(
  { wal: log, reserve, snapshots: store }: OpenedWal,
  snapshots: Snapshots,
  clock = new ManualClock(),
): Components {
  const { isBusy, isReceiving, compact = async () => false, growthBytes = 0 } = snapshots;
  return fakeComponents({
    options: {
      diskFullRetryMs: 1000,
      electionTimeoutTicks: 10,
      disk: {},
      stateMachine: { snapshots: { kind: "memory" } },
    },
    clock,
    log,
    store,
    reserve,
    node: { status: () => ({ voters: [1] }) },
    loop: { onDiskState() {}, onStorageFailed: (error) => expect.unreachable(String(error)) },
    leadership: { own: { health: { disk: { onBegun() {}, onEnded() {} } } } },
    snapshots: {
      snapshotter: {
        get isBusy() {
          return isBusy?.() === true;
        },
        freeSpace: compact,
      },
      compactor: { bytesAfter: () => growthBytes },
      receiver: {
        get receiving() {
          return isReceiving?.() === true ? {} : undefined;
        },
      },
    },
  });
}

test("DiskGuard keeps the log from taking the reserve that a snapshot is being written into", async () => {
  const bytes = 32 * 1024;
  const disk = new MemoryDisk();
  const opened = await openWal(disk, {
    ...walOptions,
    segmentBytes: bytes,
    reserveBytes: bytes,
  });
  const { wal: log, reserve } = opened;
  const guard = new DiskGuard(componentsWith(opened, { isBusy: () => true }), undefined);
  const append = (length: number): Promise<void> => {
    const entry = newEntry(
      { term: 1, index: log.lastIndex + 1 },
      "command",
      new Uint8Array(length),
    );
    return guard.append({ entries: [entry], hardState: { term: 1, vote: 0, commitIndex: 0 } });
  };
  await append(1);
  disk.capacityBytes = disk.bytes;
  await append(30_000);
  expect(await log.prepare()).toBe(false);
  await reserve.giveUp();
  await append(3000);
  expect(disk.capacityBytes - disk.bytes).toBeGreaterThan(0.8 * bytes);
  await guard.stop();
  await log.close();
});

test.each([1999, 2000])(
  "DiskGuard lets a write wait for a snapshot that needs the room (%i ms)",
  async (ms) => {
    const opened = await openWal(new MemoryDisk(), growingOptions);
    const log = opened.wal;
    let isBusy = true;
    let finish = (): void => {};
    const compacted = new Promise<boolean>((resolve) => (finish = () => resolve(true)));
    const clock = new ManualClock();
    const compact = vi.fn((_extent: string) => compacted);
    const components = componentsWith(
      opened,
      { isBusy: () => isBusy, compact, growthBytes: 100_000 },
      clock,
    );
    const budget = new DiskBudget(components, async () => 100_000);
    await budget.update();
    const guard = new DiskGuard(components, budget);
    const appended = guard.append({ entries: [], hardState: { term: 1, vote: 0, commitIndex: 0 } });
    clock.advance(ms);
    await setImmediate();
    expect([log.hardState.term, guard.isFull]).toEqual([0, ms === 2000]);
    expect(compact.mock.calls[0]).toEqual(["urgent"]);
    isBusy = false;
    finish();
    await appended;
    expect(log.hardState.term).toBe(1);
    await guard.stop();
    await log.close();
  },
);

/** A guard with an empty log, on a disk that reports `freeBytes`. */
async function guarded(
  disk: MemoryDisk,
  freeBytes: number,
  snapshots: Snapshots = {},
  clock = new ManualClock(),
) {
  const opened = await openWal(disk, growingOptions);
  const { wal: log, reserve } = opened;
  const components = componentsWith(opened, snapshots, clock);
  const guard = new DiskGuard(components, new DiskBudget(components, async () => freeBytes));
  onTestFinished(() => guard.stop().then(() => log.close()));
  const append = async (index: number, bytes: number): Promise<void> => {
    const entries = [newEntry({ term: 1, index }, "command", new Uint8Array(bytes))];
    await guard.append({ entries, hardState: { term: 1, vote: 0, commitIndex: 0 } });
  };
  return { reserve, append, clock };
}

/** A guard whose log has just outgrown the reserve. */
async function outgrown(...setup: Parameters<typeof guarded>) {
  const { reserve, append, clock } = await guarded(...setup);
  await append(1, 1_200_000);
  /** The mebibytes of the reserve, and then half a second passes. */
  return async (): Promise<number> => {
    await setImmediate();
    const mebibytes = Math.floor(reserve.bytes / 2 ** 20);
    clock.advance(500);
    return mebibytes;
  };
}

test.each([
  [2 ** 40, [1, 2, 3]],
  [2 ** 29, [4, 4, 4]],
])(
  "DiskGuard lets the reserve follow the log, slowly if %i bytes are plenty",
  async (freeBytes, wanted) => {
    const next = await outgrown(new MemoryDisk(), freeBytes);
    expect([await next(), await next(), await next()]).toEqual(wanted);
  },
);

test.each([
  [500, 9500],
  [60_000, 10_000],
])(
  "DiskGuard follows a step of the reserve of %i ms with a pause of %i ms",
  async (stepMs, pauseMs) => {
    const [disk, clock] = [new MemoryDisk(), new ManualClock()];
    disk.intercept = ({ kind, name }) => {
      if (kind === "write" && name === "reserve") clock.advance(stepMs);
      return undefined;
    };
    const next = await outgrown(disk, 2 ** 40, {}, clock);
    for (let ms = 0; ms < pauseMs; ms += 500) expect(await next()).toBe(1);
    expect(await next()).toBe(2);
  },
);

test("DiskGuard pauses even after a step with which the reserve has caught up", async () => {
  const { reserve, append, clock } = await guarded(new MemoryDisk(), 2 ** 40);
  await append(1, 100_000);
  while (reserve.isOutgrown) {
    clock.advance(500);
    await setImmediate();
  }
  const { bytes } = reserve;
  await append(2, 1_200_000);
  await setImmediate();
  expect(reserve.bytes).toBe(bytes);
  clock.advance(500);
  await setImmediate();
  expect(reserve.bytes).toBeGreaterThan(bytes);
});

test("DiskGuard lets the reserve of an idle log grow after a snapshot", async () => {
  let isStoring = true;
  const next = await outgrown(new MemoryDisk(), 2 ** 40, { isReceiving: () => isStoring });
  expect([await next(), await next()]).toEqual([0, 0]);
  isStoring = false;
  expect([await next(), await next()]).toEqual([0, 1]);
});

test("DiskGuard compacts if the reserve is refused on a disk that reports plenty of room", async () => {
  const disk = new MemoryDisk();
  const extents: string[] = [];
  const next = await outgrown(disk, 2 ** 40, {
    compact: async (extent) => extents.push(extent) < 0,
  });
  // From the second step on, the length of the log stays the same.
  await next();
  disk.intercept = ({ kind, name }) =>
    kind === "write" && name === "reserve" ? "full" : undefined;
  await next();
  await next();
  expect(extents).toEqual(["all"]);
});

test("DiskGuard does not repeat an early snapshot that has failed before the log has grown", async () => {
  const opened = await openWal(new MemoryDisk(), growingOptions);
  const log = opened.wal;
  let isBusy = false;
  let attemptCount = 0;
  const compact = async (): Promise<boolean> => {
    attemptCount++;
    isBusy = true;
    await setImmediate();
    isBusy = false;
    return true;
  };
  const components = componentsWith(opened, { isBusy: () => isBusy, compact });
  const guard = new DiskGuard(components, new DiskBudget(components, async () => 20_000));
  await guard.append({ entries: [], hardState: { term: 1, vote: 0, commitIndex: 0 } });
  for (let turn = 0; turn < 10; turn++) await setImmediate();
  expect(attemptCount).toBe(1);
  await guard.stop();
  await log.close();
});

test.each([
  { refusalCount: 0, calls: "begun ended written" },
  { refusalCount: 1, calls: "begun ended begun ended written" },
  { refusalCount: 2, calls: "begun ended begun ended refused" },
])(
  "DiskGuard reports the end of each attempt to write, after $refusalCount refusals",
  async ({ refusalCount, calls }) => {
    const opened = await openWal(new MemoryDisk(), growingOptions);
    const components = componentsWith(opened, {});
    const seen: string[] = [];
    const monitor = components.leadership.own.health.disk;
    vi.spyOn(monitor, "onBegun").mockImplementation(() => void seen.push("begun"));
    vi.spyOn(monitor, "onEnded").mockImplementation(() => void seen.push("ended"));
    const append = vi.spyOn(opened.wal, "append");
    for (let count = 0; count < refusalCount; count++) {
      append.mockRejectedValueOnce(new RaftError("disk_full", "the disk is full"));
    }
    const guard = new DiskGuard(components, undefined);
    await guard.append({ entries: [], hardState: { term: 1, vote: 0, commitIndex: 0 } }).then(
      () => seen.push("written"),
      () => seen.push("refused"),
    );
    expect(seen.join(" ")).toBe(calls);
    await guard.stop();
    await opened.wal.close();
  },
);
