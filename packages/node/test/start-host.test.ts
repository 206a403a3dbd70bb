import fs, { existsSync, readdirSync, readlinkSync } from "node:fs";
import { mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { StateMachine } from "@quorate/runtime";
import { ManualClock } from "@quorate/runtime/testing";
import { isPassingDiskError } from "@quorate/wal";
import { diskConformance } from "@quorate/wal/testing";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { needs } from "../../../scripts/suite/needs.ts";
import { poolWatch } from "../src/disk/file-calls.ts";
import type { FlightRecordResult } from "../src/disk/flight-files.ts";
import { startMember } from "../src/replica/start.ts";
import { openHostDisks } from "../src/host/disks.ts";
import { BusyDisks, GroupDisk } from "../src/host/group-disk.ts";
import type { HostOptions } from "../src/host/options.ts";
import { startBareHost } from "../src/host/open.ts";
import { inspectDataDir } from "../src/recovery/inspect-data-dir.ts";
import { temporaryDirectory } from "./processes.ts";
import { freeAddresses } from "./tcp-nodes.ts";
import { until } from "./until.ts";

/** Counts commands, and throws at the command 0. */
function counter(): StateMachine<undefined, number> {
  let count = 0;
  return {
    apply: (entries) =>
      entries.map(({ data }) => {
        if (data[0] === 0) throw new Error("a bug");
        return Uint8Array.of(++count);
      }),
    query: () => count,
  };
}

async function alone() {
  const [address = ""] = await freeAddresses(1);
  return { id: 1, cluster: { 1: address }, dataDir: await temporaryDirectory() };
}

async function start(options: HostOptions) {
  const host = await startBareHost(options);
  onTestFinished(() => host.close());
  return host;
}

test("a host keeps its groups across a restart, and its directory to itself", async () => {
  const options = await alone();
  const { dataDir } = options;
  const first = await start(options);
  await (await first.replica("a", { stateMachine: counter, create: true })).propose("one");
  await expect(startBareHost(options)).rejects.toMatchObject({ code: "locked" });
  const log = join(dataDir, "host-logs", "group-1-1");
  expect(await inspectDataDir(log)).toMatchObject({ holder: { pid: process.pid } });
  await expect(inspectDataDir(dataDir)).rejects.toThrow(
    `one of the directories in ${dirname(log)}`,
  );
  await first.close();

  for (const path of [dataDir, log]) {
    await expect(
      startMember({ ...options, dataDir: path, stateMachine: counter() }),
    ).rejects.toThrow(`wrong_identity: ${dataDir} is the data directory of a host`);
  }
  await expect(startBareHost({ ...options, clusterId: "other" })).rejects.toThrow("wrong_identity");
  const again = await start(options);
  const replica = await again.replica("a", { stateMachine: counter, create: true });
  expect((await replica.read(undefined)).answer).toBe(1);
});

test("a host refuses the directory of a single replica, and leaves it as it is", async () => {
  const options = await alone();
  await (await startMember({ ...options, stateMachine: counter() })).close();
  const before = await readdir(options.dataDir);
  await expect(startBareHost(options)).rejects.toThrow("is the data directory of a single replica");
  expect(await readdir(options.dataDir)).toEqual(before);
});

longTest(
  "all hosts give the advice for hosts when one has come back with an empty directory",
  async () => {
    const cluster = Object.fromEntries(
      (await freeAddresses(2)).map((address, at) => [at + 1, address]),
    );
    const told: string[] = [];
    const startEmpty = async (id: number) => {
      const onError = ({ message }: Error) => told.push(`${id} ${message}`);
      return start({ id, cluster, dataDir: await temporaryDirectory(), onError });
    };
    const [first, second] = [await startEmpty(1), await startEmpty(2)];
    await Promise.all(
      [first, second].map((host) => host.replica("a", { stateMachine: counter, create: true })),
    );
    await second.close();
    const hosts = [first, await startEmpty(2)];
    const steps = /`join: true`.*members\.add.*members\.remove\(2\)/;
    await until("both hosts have said what to do", () =>
      hosts.every(
        (host) =>
          told.some((message) => message.startsWith(`${host.id} `) && steps.test(message)) &&
          host.explain().some(({ remedy }) => steps.test(remedy)),
      ),
    );
    const findings = JSON.stringify(hosts.map((host) => host.explain()));
    expect([...told, findings].join()).not.toMatch(
      /with quorate member|quorate member (?!add|remove)|--join/,
    );
  },
);

test("a copy that fails is reported, and leaves its flight record beside its log", async () => {
  const options = await alone();
  const [errors, records]: [string[], FlightRecordResult[]] = [[], []];
  const host = await start({
    ...options,
    onError: ({ message }) => errors.push(message),
    onFlightRecord: (result) => records.push(result),
  });
  const replica = await host.replica("a", {
    stateMachine: counter,
    flightRecorderBytes: 65_536,
    create: true,
  });
  await expect(replica.propose(Uint8Array.of(0))).rejects.toThrow("state_machine_failed");
  await host.close();
  const path = join(options.dataDir, "host-logs", "group-1-1", "flight-1.qfr");
  expect(records).toEqual([{ kind: "written", path }]);
  expect(errors).toEqual([expect.stringContaining("a bug")]);
});

test("a removal is finished after a crash, and logs beyond the descriptors are refused", async () => {
  const dataDir = await temporaryDirectory();
  const left = join(dataDir, "host-logs", ".removed-old");
  await mkdir(left, { recursive: true });
  await writeFile(join(left, "file"), "");
  const disks = await openHostDisks(dataDir, 5);
  expect(existsSync(left)).toBe(false);
  for (const name of ["a", "b", "a"]) await disks.open(name);
  await expect(disks.open("c")).rejects.toThrow("enough for 2 logs: raise the limit");
  expect(await disks.open("c").catch(isPassingDiskError)).toBe(false);
  for (const name of ["a", "a"]) await disks.remove(name);
  await disks.open("c");
  expect((await readdir(dirname(left))).toSorted()).toEqual(["b", "c"]);
});

describe("a host does not repeat a failed sync", () => {
  async function opened() {
    needs("POSIX files");
    const dataDir = await temporaryDirectory();
    const disks = await openHostDisks(dataDir, 1024);
    const disk = await disks.open("old");
    await (await disk.create("file")).close();
    const fsync = vi.spyOn(fs, "fsync");
    onTestFinished(() => fsync.mockRestore());
    fsync.mockImplementationOnce((_, done) => done(new Error("EIO")));
    return { disks, disk, folder: join(dataDir, "host-logs") };
  }

  test("to create a directory", async () => {
    const { disks } = await opened();
    await expect(disks.open("new")).rejects.toThrow("EIO");
    await expect(disks.open("new")).rejects.toThrow("EIO");
    expect(await (await disks.open("old")).list()).toEqual(["file"]);
  });

  test("to remove a directory", async () => {
    const { disks, folder } = await opened();
    await expect(disks.remove("old")).rejects.toThrow("EIO");
    await expect(disks.remove("old")).rejects.toThrow("EIO");
    expect(await readdir(join(folder, ".removed-old"))).toEqual(["file"]);
  });

  test("for a copy that it opens again", async () => {
    const { disks, disk } = await opened();
    await expect(disk.syncDirectory()).rejects.toThrow("EIO");
    await expect((await disks.open("old")).syncDirectory()).rejects.toThrow("EIO");
  });
});

describe("the disk of a copy", () => {
  async function newDisk(busyDisks: BusyDisks, writeCount: number) {
    const directory = await temporaryDirectory();
    const disk = new GroupDisk(directory, busyDisks, process.platform === "linux");
    const file = await disk.create("first");
    for (let i = 0; i < writeCount; i++) await file.writeSynced(i, [Uint8Array.of(i)]);
    return { directory, disk, file };
  }

  // A busy one, since the files of any other are those of a `NodeDisk` with less.
  diskConformance(
    async () => {
      const { disk, file } = await newDisk(new BusyDisks(new ManualClock(), 1), 8);
      await file.close();
      await disk.remove("first");
      return disk;
    },
    {
      test,
      equal: (actual, expected, claim) =>
        expect({ [claim]: actual }).toEqual({ [claim]: expected }),
    },
  );

  test("reads the parts of a small file as they are after a write", async () => {
    const { file } = await newDisk(new BusyDisks(new ManualClock(), 0), 4);
    expect([...(await file.read(0, 1)), ...(await file.read(1, 1))]).toEqual([0, 1]);
    await file.write(2, [Uint8Array.of(7)]);
    expect([...(await file.read(2, 9))]).toEqual([7, 3]);
    await file.close();
  });

  test("counts its calls as our own, so that a full thread pool is not blamed on the application", async () => {
    needs("Linux");
    const { disk, file } = await newDisk(new BusyDisks(new ManualClock(), 0), 0);
    await file.close();
    const idleCount = poolWatch.callCount;
    const opening = disk.open("first");
    expect(poolWatch.callCount).toBe(idleCount + 1);
    await (await opening).close();

    const held: (() => void)[] = [];
    const fsync = vi.spyOn(fs, "fsync").mockImplementation((_, done) => {
      held.push(() => done(null));
    });
    onTestFinished(() => fsync.mockRestore());
    const syncing = disk.syncDirectory();
    await until("the sync has begun", () => held.length > 0);
    expect(poolWatch.callCount).toBe(idleCount + 1);
    for (const end of held) end();
    await syncing;
    expect(poolWatch.callCount).toBe(idleCount);
  });

  test("syncs names unless they are durable", async () => {
    needs("Linux");
    const dataDir = await temporaryDirectory();
    await mkdir(join(dataDir, "host-logs", "old"), { recursive: true });
    const disks = await openHostDisks(dataDir, 1024);
    const fsync = vi.spyOn(fs, "fsync");
    onTestFinished(() => fsync.mockRestore());
    const syncCountOf = async (work: () => Promise<unknown>): Promise<number> => {
      fsync.mockClear();
      await work();
      return fsync.mock.calls.length;
    };
    const old = await disks.open("old");
    expect(await syncCountOf(() => old.syncDirectory())).toBe(1);
    expect(await syncCountOf(() => old.syncDirectory())).toBe(0);
    expect(await syncCountOf(() => disks.open("new"))).toBe(1);
    const disk = await disks.open("new");
    expect(await syncCountOf(() => disk.syncDirectory())).toBe(0);
    const changes = [
      async () => (await disk.create("a")).close(),
      () => disk.rename("a", "b"),
      () => disk.remove("b"),
    ];
    for (const change of changes) {
      await change();
      expect(await syncCountOf(() => disk.syncDirectory())).toBe(1);
    }
  });

  test("has one descriptor for a file, unless it is one of the few that are busy", async () => {
    const clock = new ManualClock();
    const busyDisks = new BusyDisks(clock, 1);
    const quiet = await newDisk(busyDisks, 7);
    const busy = await newDisk(busyDisks, 8);
    const late = await newDisk(busyDisks, 8);
    const [isLinux, all] = [process.platform === "linux", [quiet, busy, late]];
    const haveMore = () => all.map(({ directory }) => descriptorsIn(directory) > 1);
    expect(haveMore()).toEqual([false, isLinux, false]);
    clock.advance(10_000);
    await until("the disk rests", () => !haveMore().includes(true));

    // Another file has its first name by now.
    await late.disk.rename("first", "second");
    await (await late.disk.create("first")).close();
    for (let i = 8; i < 20; i++) await late.file.writeSynced(i, [Uint8Array.of(i)]);
    expect(haveMore()).toEqual([false, false, isLinux]);
    expect([...(await readFile(join(late.directory, "second")))]).toEqual([...Array(20).keys()]);
    for (const { file } of all) await file.close();
    expect(descriptorsIn(late.directory)).toBe(0);
  });
});

/** 0 on other systems than Linux. */
function descriptorsIn(directory: string): number {
  if (process.platform !== "linux") return 0;
  return readdirSync("/proc/self/fd").filter((fd) => {
    try {
      return readlinkSync(`/proc/self/fd/${fd}`).startsWith(`${directory}/`);
    } catch {
      return false;
    }
  }).length;
}
