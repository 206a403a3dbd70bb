// @module-tag long
import { at, type NodeId } from "@quorate/core";
import { MemoryDisk } from "@quorate/wal/testing";
import { describe, expect, test } from "vitest";
import { longTest, sized } from "../../../scripts/suite/effort.ts";
import { Members, type Running } from "./members.ts";

const kibi = 1024;

/** A group with the default sizes, whose disks hold so many bytes each; its first member, and all. */
async function startOn(capacities: readonly number[]): Promise<[Members, Running, Running[]]> {
  const ids = capacities.map((_, place): NodeId => place + 1);
  const members = new Members(undefined, ids);
  members.sizes = {};
  const running: Running[] = [];
  for (const [place, capacityBytes] of capacities.entries()) {
    const disk = new MemoryDisk({ capacityBytes, delaysRemovals: true });
    running.push(await members.start(place + 1, {}, disk));
  }
  await members.run(4000);
  return [members, at(running, 0), running];
}

function put({ store }: Running, bytes = 1): Promise<unknown> {
  return store.write({ kind: "put", key: "key", value: new Uint8Array(bytes) });
}

test("a store with one key takes less than 100 KiB", async () => {
  const [members, member] = await startOn([Infinity]);
  await members.done(put(member));
  expect(member.disk.bytes).toBeLessThan(100 * kibi);
});

test("a disk without room for a log is named at the start", async () => {
  await expect(startOn([8 * kibi])).rejects.toThrow(
    "disk_full: the disk of node 1 is too full to start on: free some space",
  );
});

describe.each([1, 3])("in a group of %i whose disks have no room for the reserve", (count) => {
  test("the first write and the first read name the disk, and work once there is room", async () => {
    const [members, member, all] = await startOn(Array.from({ length: count }, () => 40 * kibi));
    const named = "disk_full: The disk of node 1 has been full";
    await expect(put(member)).rejects.toThrow(named);
    await expect(members.done(member.store.read({ kind: "range", key: "key" }))).rejects.toThrow(
      named,
    );
    for (const { disk } of all) disk.capacityBytes = Infinity;
    await members.run(4000);
    await members.done(put(member));
  });
});

test("one member without room names its disk, and the others work", async () => {
  const [members, full, all] = await startOn([40 * kibi, Infinity, Infinity]);
  await members.done(put(at(all, 1)));
  await expect(members.done(put(full))).rejects.toMatchObject({ code: "disk_full" });
});

test("a first write that is larger than the disk names the disk", async () => {
  const [members, member] = await startOn([200 * kibi]);
  await expect(members.done(put(member, 500 * kibi))).rejects.toThrow("the disk is full");
});

longTest("a reserve that has grown frees a disk that others have filled", async () => {
  const [members, member] = await startOn([Infinity]);
  const { disk, replica, store } = member;
  const kinds: string[] = [];
  replica.subscribe(({ kind }) => kinds.push(kind));
  await members.done(store.limitHistory({ countMax: 1, bytesMax: 20_000 }));
  const write = (number: number): Promise<unknown> =>
    members.done(
      store.write({ kind: "put", key: `${number % 20}`, value: new Uint8Array(10_000) }),
    );
  // The state is three times as large as the first reserve.
  for (let number = 0; number < 70; number++) await write(number);
  disk.capacityBytes = disk.bytes;
  for (let number = 0; number < 150; number++) {
    await write(number).catch(() => members.until(() => replica.status().state === "running"));
  }
  expect(kinds).toContain("snapshot-taken");
  expect(kinds).not.toContain("snapshot-failed");
  await write(0);
});

describe.each(sized([1], [1, 3]))("a group of %i on small disks", (count) => {
  test.each(sized([0.2], [0.01, 0.35], [0.01, 0.2, 0.35]))(
    "refuses no overwrite if its data is %f of a disk",
    async (share) => {
      const capacity = 2048 * kibi;
      const valueBytes = 4 * kibi;
      const [members, { store }, all] = await startOn(
        Array.from({ length: count }, () => capacity),
      );
      await members.done(store.limitHistory({ countMax: 1, bytesMax: valueBytes }));
      const kinds = new Set<string>();
      for (const { replica } of all) replica.subscribe(({ kind }) => kinds.add(kind));
      const keyCount = Math.ceil((share * capacity) / valueBytes);
      let number = 0;
      const write = async (): Promise<void> => {
        while (number * valueBytes < sized(1.5, 2, 3) * capacity) {
          const key = `${number++ % keyCount}`;
          await store.write({ kind: "put", key, value: new Uint8Array(valueBytes) });
        }
      };
      await members.done(Promise.all(Array.from({ length: 8 }, write)));
      expect(kinds).toContain("snapshot-taken");
      expect(kinds).not.toContain("disk-full");
    },
  );
});

test.each(["grows", "is needed"])(
  "a reserve that somebody deleted is made again when it %s",
  async (when) => {
    const [members, member] = await startOn([Infinity]);
    const { disk, replica } = member;
    await disk.remove("reserve");
    if (when === "is needed") disk.capacityBytes = disk.bytes;
    await members.done(put(member, 100 * kibi)).catch(() => {});
    disk.capacityBytes = Infinity;
    await members.run(4000);
    expect(replica.status().state).toBe("running");
    expect(await disk.list()).toContain("reserve");
  },
);
