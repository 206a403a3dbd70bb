import { newEntry } from "@quorate/core";
import { openWal } from "@quorate/wal";
import { MemoryDisk } from "@quorate/wal/testing";
import { expect, test } from "vitest";
import { walOptions } from "../../../wal/test/harness.ts";
import { ManualClock } from "../testing/manual-clock.ts";
import { DiskGuard } from "./guard.ts";

test("DiskGuard keeps the log from taking the reserve that a snapshot is being written into", async () => {
  const bytes = 32 * 1024;
  const disk = new MemoryDisk();
  const { wal: log, reserve } = await openWal(disk, {
    ...walOptions,
    segmentBytes: bytes,
    reserveBytes: bytes,
  });
  const guard = new DiskGuard(
    { clock: new ManualClock(), diskFullRetryMs: 1000, electionTimeoutTicks: 10 },
    {
      log,
      reserve,
      append: (append, how) => log.append(append, how),
      compact: async () => false,
      unfinishedBytes: () => 0,
      isAlone: () => true,
      isLoyal: () => false,
      isStoring: () => true,
      isFeeding: () => false,
      isOutOfFiles: async () => false,
      onFull() {},
      onRecovered() {},
      onStorageFailed: (error) => expect.unreachable(String(error)),
      resume: (work) => work(),
    },
  );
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
