// @module-tag long
import { RaftError } from "@quorate/core";
import { describe, expect, test, vi } from "vitest";
import { sampled, sized } from "../../../scripts/suite/effort.ts";
import { markDiverged } from "../src/files/divergence-mark.ts";
import { FatalDiskError, isPassingDiskError, NoRoomToSyncError } from "../src/files/failure.ts";
import { type DiskFile, openWal } from "../src/index.ts";
import { MemoryDisk } from "../src/testing.ts";
import {
  aftermaths,
  Harness,
  namesWithoutMark,
  segmentNames,
  type Step,
  storeSnapshot,
  walOptions,
  workload,
} from "./harness.ts";

/** Whether a failing call has done nothing, or its work in part or in full. */
type Manner = "before" | "during";

/** Lets the calls of `disk` fail for which `fails` returns a manner. It gets every call, reads included. */
function afflict(disk: MemoryDisk, fails: (call: string) => Manner | undefined): void {
  const attempt = async <T>(call: string, work: () => Promise<T>): Promise<T> => {
    const manner = fails(call);
    if (manner === undefined) return await work();
    // The system releases a descriptor even if closing it fails.
    if (manner === "before" && call !== "close") {
      throw new RaftError("storage_failed", `${call} has not begun`, { outcome: "not-applied" });
    }
    // The disk itself leaves half of a write, and forgets what a sync should have made durable.
    disk.intercept = ({ kind }) => (/write|sync/.test(kind) ? "fail" : undefined);
    const working = work();
    disk.intercept = undefined;
    const result = await working;
    if (call === "create" || call === "open") await (result as DiskFile).close();
    throw new RaftError("storage_failed", `${call} has failed`);
  };
  const afflicted = (file: DiskFile): DiskFile => ({
    size: () => attempt("size", () => file.size()),
    read: (offset, length) => attempt("read", () => file.read(offset, length)),
    write: (offset, chunks) => attempt("write", () => file.write(offset, chunks)),
    sync: () => attempt("sync", () => file.sync()),
    // Only a batch is written with a fill.
    writeSynced: async (offset, chunks, fill) => {
      const what = fill === undefined ? "" : " of a batch";
      await attempt(`write${what}`, () => file.write(offset, chunks));
      await attempt(`sync${what}`, () => file.sync());
    },
    truncate: (size) => attempt("truncate", () => file.truncate(size)),
    close: () => attempt("close", () => file.close()),
  });
  const usual = MemoryDisk.prototype;
  disk.list = () => attempt("list", () => usual.list.call(disk));
  disk.create = (name) => attempt("create", () => usual.create.call(disk, name)).then(afflicted);
  disk.open = (name) => attempt("open", () => usual.open.call(disk, name)).then(afflicted);
  disk.rename = (from, to) => attempt("rename", () => usual.rename.call(disk, from, to));
  disk.remove = (name) => attempt("remove", () => usual.remove.call(disk, name));
  disk.syncDirectory = () => attempt("sync of the directory", () => usual.syncDirectory.call(disk));
}

/** Which calls fail: `count` successive ones, from the one with `number`. */
interface Burst {
  readonly number: number;
  readonly count: number;
  readonly manner: Manner;
}

/** After how many of the syncs of the directory that follow a burst the power fails in every way. */
const crashedSyncCount = 3;

/**
 * Runs the workload through `burst`, and repeats each step that fails, until the log is dead. Resolves with
 * false if the workload has too few calls to meet the burst.
 */
async function outlasts({ number, count, manner }: Burst, recycles: boolean): Promise<boolean> {
  const disk = new MemoryDisk({ delaysRemovals: true });
  disk.isStrict = true;
  const log = new Harness(disk);
  const crashes: Harness[] = [];
  const crash = (): void => {
    for (const left of aftermaths(disk)) crashes.push(log.fork(left));
  };
  let [callCount, syncCount, isInDoubt] = [-Infinity, 0, false];
  afflict(disk, (call) => {
    if (++callCount < number) return undefined;
    const isOfDirectory = call === "sync of the directory";
    if (callCount >= number + count) {
      if (isOfDirectory && ++syncCount <= crashedSyncCount) crash();
      return undefined;
    }
    isInDoubt ||= call.endsWith("of a batch") || (isOfDirectory && manner === "during");
    return manner;
  });
  log.recycles = recycles;
  await log.open();
  callCount = 0;
  let fatal: unknown;
  const run = async (step: Step, triesLeft = 2 * count): Promise<void> => {
    try {
      await log.run([step]);
    } catch (error) {
      expect(error).toMatchObject({ code: "storage_failed" });
      crash();
      if (!isPassingDiskError(error)) fatal = error;
      else if (triesLeft === 0) throw error;
      else await run(step, triesLeft - 1);
    }
  };
  for (const step of workload) if (fatal === undefined) await run(step);
  const isMet = callCount >= number;
  callCount = -Infinity;
  // A segment that is made ahead of time kills the log only for its next call.
  if (fatal === undefined) await log.wal.prepare().catch((error: unknown) => (fatal = error));
  expect(fatal !== undefined, `call ${number} has ended the log`).toBe(isInDoubt);
  crash();
  for (const each of crashes) await each.open();
  await log.fork(disk.afterKill()).survive();
  if (fatal === undefined) {
    await log.snapshots.prune();
    await log.close();
    const others = (await namesWithoutMark(disk)).filter((name) => !name.endsWith(".wal"));
    expect(others, `call ${number} has left nothing behind`).toEqual([
      expect.stringMatching(/\.qsnap$/),
    ]);
  }
  return isMet;
}

const cases = [false, true].flatMap((recycles) =>
  (["before", "during"] as const).flatMap((manner) =>
    [1, 2, 3].map((count) => ({ recycles, manner, count })),
  ),
);

for (const { recycles, manner, count } of sampled(cases, 3)) {
  const log = recycles ? "a log that uses files again" : "a log";
  test(`${log} outlasts ${count} calls that fail ${manner} their work, unless it is in doubt`, async () => {
    let number = 1;
    while (await outlasts({ number, count, manner }, recycles)) number += sized(23, 1);
    expect(number).toBeGreaterThan(150);
  });
}

test("no segment is removed while the removal of the one before it is not durable", async () => {
  const disk = new MemoryDisk();
  const log = new Harness(disk);
  const crashes: Harness[] = [];
  let syncCount = -Infinity;
  afflict(disk, (call) => {
    if (call !== "sync of the directory" || ++syncCount < 1) return undefined;
    for (const left of aftermaths(disk)) crashes.push(log.fork(left));
    // The first sync is that of the snapshot.
    return syncCount === 2 ? "before" : undefined;
  });
  await log.open();
  await log.run(Array.from({ length: 4 }, () => ({ append: [700], term: 1, isCommitted: true })));
  await log.wal.prepare();
  syncCount = 0;
  await expect(log.run([{ compact: 4 }])).rejects.toMatchObject({ code: "storage_failed" });
  expect((await log.wal.compact(4)).index).toBe(3);
  for (const each of crashes) await each.open();
});

test("a reserve comes and goes after an error at any call, and is whole only if its file is", async () => {
  for (const manner of ["before", "during"] as const) {
    for (let number = 1, isMet = true; isMet; number++) {
      const disk = new MemoryDisk();
      let callCount = -Infinity;
      afflict(disk, (call) => {
        const isHit = ++callCount === number || callCount === number + 1;
        return !isHit ? undefined : call === "sync of the directory" ? "before" : manner;
      });
      const { reserve } = await openWal(disk, { ...walOptions, reserveBytes: 3000 });
      const usedBytes = disk.bytes;
      callCount = 0;
      const again = (work: () => Promise<boolean>, triesLeft = 3): Promise<boolean> =>
        work().catch((error: unknown) => {
          if (!isPassingDiskError(error) || triesLeft === 0) throw error;
          return again(work, triesLeft - 1);
        });
      expect(await again(() => reserve.giveUp())).toBe(true);
      expect([reserve.isWhole, disk.bytes]).toEqual([false, usedBytes - 3000]);
      expect(await again(() => reserve.restore())).toBe(true);
      expect([disk.bytes, disk.afterPowerLoss(() => false).bytes]).toEqual([usedBytes, usedBytes]);
      isMet = callCount >= number;
    }
  }
});

test("a log whose files report errors when they are closed still leaves its close mark", async () => {
  const disk = new MemoryDisk();
  let countLeft = 0;
  afflict(disk, (call) => (call === "close" && countLeft-- > 0 ? "during" : undefined));
  const log = new Harness(disk);
  await log.open();
  await log.run([{ append: [700], term: 1 }]);
  await log.wal.prepare();
  countLeft = 2;
  await log.close();
  expect(await disk.list()).toContainEqual(expect.stringMatching(/^closed-/));
});

describe("a file that somebody has deleted", () => {
  async function written(): Promise<Harness> {
    const log = new Harness(new MemoryDisk());
    await log.open();
    await log.run(Array.from({ length: 4 }, () => ({ append: [700], term: 1, isCommitted: true })));
    return log;
  }

  test("is not missed if it is an older snapshot", async () => {
    const log = await written();
    await storeSnapshot(log.snapshots, { term: 1, index: 1 });
    await log.disk.remove("0000000000000001.qsnap");
    await log.run([{ compact: 2 }, { compact: 3 }]);
    await log.fork(log.disk.afterKill()).survive();
  });

  test.each([false, true])("is not missed if it is compacted (recycling: %s)", async (recycles) => {
    const log = await written();
    const [first = ""] = await segmentNames(log.disk);
    await log.disk.remove(first);
    log.recycles = recycles;
    await log.run([{ compact: 3 }, { append: [700] }]);
    await log.fork(log.disk.afterKill()).survive();
  });

  test("is damage if it is read, since no later attempt would find it", async () => {
    const { disk, wal, snapshots } = await written();
    const stored = await storeSnapshot(snapshots, { term: 1, index: 1 });
    await disk.remove("0000000000000001.qsnap");
    await disk.remove("0000000000000001.wal");
    await expect(snapshots.read(stored)).rejects.toMatchObject({ code: "corrupt" });
    await expect(wal.read(1)).rejects.toMatchObject({ code: "corrupt" });
  });
});

describe("after a snapshot's sync of the directory has failed", () => {
  async function opened(): Promise<Harness> {
    const log = new Harness(new MemoryDisk());
    log.disk.isStrict = true;
    await log.open();
    await log.run([{ append: [10], term: 1, isCommitted: true }]);
    return log;
  }

  const failed = { code: "storage_failed" };
  const longBatch = { append: [5000] };

  test("no batch is acknowledged in a new segment, whose name may be lost", async () => {
    const log = await opened();
    log.disk.intercept = ({ kind }) => (kind === "sync-directory" ? "fail" : undefined);
    await expect(storeSnapshot(log.snapshots, { term: 1, index: 1 })).rejects.toMatchObject(failed);
    log.disk.intercept = undefined;
    await log.run([longBatch]).catch((error: unknown) => expect(error).toMatchObject(failed));
    const left = log.disk.afterPowerLoss(() => false);
    expect((await openWal(left, walOptions)).wal.lastIndex).toBe(log.wal.lastIndex);
  });

  test("the log does not trust a sync that has succeeded before the failure was told", async () => {
    const log = await opened();
    let [isBegun, tell] = [false, (): void => {}];
    log.disk.syncDirectory = async () => {
      if (isBegun) return void setImmediate(tell);
      isBegun = true;
      await new Promise<void>((resolve) => (tell = resolve));
      throw new RaftError("storage_failed", "input/output error");
    };
    const storing = storeSnapshot(log.snapshots, { term: 1, index: 1 }).catch(() => "failed");
    await vi.waitUntil(() => isBegun);
    await expect(log.run([longBatch])).rejects.toMatchObject(failed);
    expect(await storing).toBe("failed");
  });

  test("a program can open the log again on the same disk", async () => {
    const { disk, snapshots, wal } = await opened();
    disk.intercept = ({ kind }) => (kind === "sync-directory" ? "fail" : undefined);
    await expect(storeSnapshot(snapshots, { term: 1, index: 1 })).rejects.toMatchObject(failed);
    disk.intercept = undefined;
    await Promise.all([wal.close(), snapshots.close()]);
    expect((await openWal(disk, walOptions)).wal.lastIndex).toBe(1);
  });
});

test("a failed sync of the mark of divergence does not pass", async () => {
  const disk = new MemoryDisk();
  disk.intercept = ({ kind }) => (kind === "sync-directory" ? "fail" : undefined);
  expect(await markDiverged(disk, "why").catch(isPassingDiskError)).toBe(false);
});

describe("a sync that finds no room", () => {
  /** A log whose next sync of a file with `part` in its name fails. */
  async function refusing(part: string) {
    const disk = new MemoryDisk();
    const opened = await openWal(disk, { ...walOptions, reserveBytes: 3000 });
    disk.intercept = ({ kind, name }) => {
      if (kind !== "sync" || !name.includes(part)) return undefined;
      disk.intercept = undefined;
      throw new NoRoomToSyncError("no space left", undefined);
    };
    const append = (bytes: number): Promise<void> =>
      opened.wal.append({
        entries: [{ term: 1, index: 1, kind: "command", data: new Uint8Array(bytes) }],
        hardState: { ...opened.wal.hardState, term: 1 },
      });
    const unfinished = async () => (await disk.list()).filter((name) => name.endsWith(".tmp"));
    return { ...opened, append, unfinished };
  }

  test("is a full disk for a new segment", async () => {
    const { append, unfinished } = await refusing(".wal");
    await expect(append(5000)).rejects.toMatchObject({ code: "disk_full" });
    expect(await unfinished()).toEqual([]);
    await append(5000);
  });

  test("is a full disk for a snapshot, and frees the reserve for the next one", async () => {
    const { snapshots, reserve, unfinished } = await refusing(".qsnap");
    const storing = storeSnapshot(snapshots, { term: 1, index: 1 });
    await expect(storing).rejects.toMatchObject({ code: "disk_full" });
    expect([reserve.isWhole, ...(await unfinished())]).toEqual([false]);
    await storeSnapshot(snapshots, { term: 1, index: 1 });
  });

  test("ends the log if it is that of a batch", async () => {
    const { append } = await refusing(".wal");
    await expect(append(10)).rejects.toBeInstanceOf(FatalDiskError);
  });
});
