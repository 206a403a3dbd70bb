import { at } from "@quorate/core";
import { backUpTo, type CallOptions } from "@quorate/runtime";
import { MemoryDisk } from "@quorate/wal/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import { startDatabases } from "../database-group.ts";

async function withFollower() {
  const group = await startDatabases();
  onTestFinished(() => group.stop(...group.ids));
  const { id, replica, database } = at(group.followers, 0);
  const disk = new MemoryDisk();
  const backUp = (options: CallOptions = {}) => backUpTo(replica, disk, options);
  const release = vi.fn<() => Promise<void>>(async () => {});
  /** Lets the next pinned state take `ms` to read. */
  const slowDown = (ms: number) =>
    vi.spyOn(database.snapshots, "pin").mockResolvedValueOnce({
      release,
      async *chunks() {
        await new Promise<void>((resolve) => group.clock.setTimer(ms, resolve));
        yield Uint8Array.of(1);
      },
    });
  return { group, id, replica, database, disk, backUp, release, slowDown };
}

test("a backup on a follower has all acknowledged writes, or fails", async () => {
  const { group, id, database, backUp } = await withFollower();
  const query = vi.spyOn(database, "query");
  group.hub.isolate(id);
  const { index } = await group.done(group.leader.replica.propose("a"));
  await expect(group.done(backUp())).rejects.toMatchObject({ code: "unavailable" });
  group.hub.rejoin(id);
  expect(await group.done(backUp())).toMatchObject({ index });
  expect(query).not.toHaveBeenCalled();
});

test("commands apply during a backup, which has the index of its pin and excludes another", async () => {
  const { group, replica, database, backUp, release, slowDown } = await withFollower();
  slowDown(8000);
  const backup = backUp();
  await group.run(500);
  const { index } = await group.done(replica.propose("a"));
  await group.within(500, () => database.query().length === 1);
  await expect(backUp()).rejects.toMatchObject({ code: "busy" });
  expect(await group.done(backup)).toMatchObject({ index: index - 1, bytes: 1 });
  expect(release).toHaveBeenCalledOnce();
});

test("a restore fails a backup, and begins only once the pinned state is released", async () => {
  const { group, id, database, backUp, slowDown } = await withFollower();
  slowDown(5000);
  let failure: unknown;
  backUp().catch((error: unknown) => (failure = error));
  await group.run(500);
  group.hub.isolate(id);
  await group.done(group.leader.replica.propose("a"));
  await group.done(group.leader.replica.snapshot());
  group.hub.rejoin(id);
  await group.run(3000);
  expect(database.restoreCount).toBe(0);
  // A caller whose disk waits for a reader must hear of it at once, since only it can end that wait.
  expect(String(failure)).toMatch(/snapshot_failed.*replaced the state during the backup/);
  await group.until(() => database.restoreCount === 1);
});

test.each([
  [2000, 1],
  [1e9, 0],
])("close ends a backup whose read takes %i ms", async (ms, releaseCount) => {
  const { group, id, backUp, release, slowDown } = await withFollower();
  slowDown(ms);
  const failure = backUp().catch((error: unknown) => error);
  await group.run(500);
  await group.stop(id);
  expect(await failure).toMatchObject({ code: "closed" });
  expect(release).toHaveBeenCalledTimes(releaseCount);
});

test("a backup that has timed out releases its state when its read ends", async () => {
  const { group, backUp, release, slowDown } = await withFollower();
  slowDown(2000);
  await expect(group.done(backUp({ timeoutMs: 1000 }))).rejects.toThrow("1000 ms for the backup");
  expect(release).not.toHaveBeenCalled();
  await group.until(() => release.mock.calls.length === 1);
});

test("a backup that fails releases its state, and leaves the replica running", async () => {
  const { group, database, disk, backUp, release, slowDown } = await withFollower();
  const chunks = (): never => {
    throw new Error("no chunks");
  };
  vi.spyOn(database.snapshots, "pin")
    .mockRejectedValueOnce(new Error("no pin"))
    .mockResolvedValueOnce({ chunks, release });
  await expect(group.done(backUp())).rejects.toThrow(/snapshot_failed.*no pin/);
  await expect(group.done(backUp())).rejects.toThrow(/snapshot_failed.*no chunks/);
  slowDown(1);
  disk.capacityBytes = 0;
  await expect(group.done(backUp())).rejects.toMatchObject({ code: "disk_full" });
  expect(release).toHaveBeenCalledTimes(2);
  disk.capacityBytes = Infinity;
  await group.done(backUp());
  expect(await disk.list()).toHaveLength(1);
});
