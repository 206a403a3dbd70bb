// @module-tag long
import fs from "node:fs";
import { join } from "node:path";
import { confStateOf } from "@quorate/core";
import { ManualClock } from "@quorate/runtime/testing";
import { openWal, type Disk, type DiskFile, type Wal } from "@quorate/wal";
import { MemoryDisk } from "@quorate/wal/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import { sized } from "../../../scripts/suite/effort.ts";
import { takesDirectWrites } from "../src/disk/direct.ts";
import { openNodeDisk } from "../src/disk/disk.ts";
import { BusyDisks, GroupDisk } from "../src/host/group-disk.ts";
import { temporaryDirectory } from "./processes.ts";

const identity = { nodeId: 1, clusterId: "direct" };
const incarnation = new Uint8Array(16).fill(7);
const hardState = { term: 1, vote: 1, commitIndex: 0 };
const mebi = 1024 * 1024;

async function open(disk: Disk, segmentBytes: number): Promise<Wal> {
  return (await openWal(disk, { identity, incarnation, segmentBytes })).wal;
}

async function append(wal: Wal, length: number, untilRoom = async () => {}): Promise<void> {
  const index = wal.lastIndex + 1;
  const data = Buffer.alloc(length, `entry ${index}`);
  const entries = [{ term: 1, index, kind: "command", data } as const];
  await wal.append({ entries, hardState }, { untilRoom });
}

/** Appends values of the lengths of each run, and opens the log again between two runs. */
async function write(disk: Disk, segmentBytes: number, runs: readonly number[][]): Promise<void> {
  for (const lengths of runs) {
    const wal = await open(disk, segmentBytes);
    for (const length of lengths) await append(wal, length);
    await wal.close();
  }
}

/** Expects in `path` the very files that `runs` leave on a disk in memory. */
async function expectFiles(path: string, segmentBytes: number, runs: number[][]): Promise<void> {
  const model = new MemoryDisk();
  await write(model, segmentBytes, runs);
  expect(fs.readdirSync(path).toSorted()).toEqual((await model.list()).toSorted());
  for (const name of await model.list()) {
    expect(fs.readFileSync(join(path, name)).equals(model.readFile(name)), name).toBe(true);
  }
}

/** Lets the next calls of `fs[name]` end with `outcomes`, an error's code or a count, having done nothing. */
function mislead(name: "read" | "write" | "writev", ...outcomes: (string | number)[]): void {
  const spy = vi.spyOn(fs, name);
  onTestFinished(() => spy.mockRestore());
  for (const code of outcomes) {
    spy.mockImplementationOnce((...given: unknown[]) => {
      const done = given.at(-1);
      const result =
        typeof code === "number" ? [null, code] : [Object.assign(new Error(code), { code })];
      if (typeof done === "function") queueMicrotask(() => Reflect.apply(done, undefined, result));
    });
  }
}

const mixed = [0, 10, 2800, 3984, 4096, 1, 9000, 100, 70_000, 70_000, 33, 8080];

test.each([
  {
    what: "short segments",
    segmentBytes: 2048,
    runs: [
      [0, 10, 2800],
      [9000, 1],
    ],
  },
  {
    what: "segments that end within a block",
    segmentBytes: 12_800,
    runs: [mixed, [5000, 5000, 1200, 100]],
  },
  {
    what: "a log that is opened again",
    segmentBytes: 256 * 1024,
    runs: [mixed, mixed, [1], mixed],
  },
  ...sized(
    [],
    [
      {
        what: "batches of megabytes",
        segmentBytes: 12 * mebi,
        runs: [[100_000, 5 * mebi - 9000, 6 * mebi, 7]],
      },
    ],
  ),
])("a real disk holds the same bytes as one in memory: $what", async ({ segmentBytes, runs }) => {
  const path = await temporaryDirectory();
  await write(await openNodeDisk(path), segmentBytes, runs);
  await expectFiles(path, segmentBytes, runs);
});

test("an append is one write that is durable, past the cache where the file system is fit", async () => {
  const path = await temporaryDirectory();
  const wal = await open(await openNodeDisk(path), mebi);
  await append(wal, 10);
  const [direct, cached] = [vi.spyOn(fs, "write"), vi.spyOn(fs, "writev")];
  onTestFinished(() => void vi.restoreAllMocks());
  await append(wal, 5000);
  const counts = [direct.mock.calls.length, cached.mock.calls.length];
  expect(counts).toEqual((await takesDirectWrites(path)) ? [1, 0] : [0, 1]);
  const wanted = fs.constants.O_DIRECT | fs.constants.O_DSYNC;
  for (const [fd] of direct.mock.calls) {
    const info = fs.readFileSync(`/proc/self/fdinfo/${fd}`, "utf8");
    expect(Number.parseInt(/^flags:\s*(\d+)/m.exec(info)?.[1] ?? "", 8) & wanted).toBe(wanted);
  }
  await wal.close();
});

test.each([
  { what: "is refused", direct: ["EINVAL"], cached: [] },
  { what: "is cut short", direct: [4096], cached: [] },
  { what: "finds no room", direct: ["ENOSPC"], cached: ["ENOSPC"] },
  { what: "is cut short for lack of room", direct: [4096], cached: ["ENOSPC"] },
])("a batch is written whole if its direct write $what", async ({ direct, cached }) => {
  const path = await temporaryDirectory();
  const wal = await open(await openNodeDisk(path), mebi);
  await append(wal, 10);
  mislead("write", ...direct);
  mislead("writev", ...cached);
  for (const length of [9000, 20, 30]) await append(wal, length);
  await wal.close();
  await expectFiles(path, mebi, [[10, 9000, 20, 30]]);
});

test("a batch that waits for room keeps its bytes while its disk rests and another log writes", async () => {
  const [path, otherPath] = [await temporaryDirectory(), await temporaryDirectory()];
  const clock = new ManualClock();
  const wal = await open(new GroupDisk(path, new BusyDisks(clock, 1)), mebi);
  const other = await open(await openNodeDisk(otherPath), mebi);
  const lengths = Array.from({ length: 10 }, () => 10);
  for (const length of lengths) await append(wal, length);
  const isDirect = await takesDirectWrites(path);
  if (isDirect) mislead("write", 0);
  mislead("writev", "ENOSPC");
  await append(wal, 20, async () => {
    clock.advance(10_000);
    await new Promise(setImmediate);
    await append(other, 9000);
  });
  await Promise.all([wal.close(), other.close()]);
  await expectFiles(path, mebi, [[...lengths, 20]]);
  await expectFiles(otherPath, mebi, [[9000]]);
});

test("a write that fails ends the log, and is not tried in another way", async () => {
  const wal = await open(await openNodeDisk(await temporaryDirectory()), mebi);
  await append(wal, 10);
  mislead("write", "EIO");
  mislead("writev", "EIO");
  await expect(append(wal, 10)).rejects.toMatchObject({ code: "storage_failed" });
  await expect(append(wal, 10)).rejects.toMatchObject({ code: "storage_failed" });
  expect(vi.mocked(fs.write).mock.calls.length + vi.mocked(fs.writev).mock.calls.length).toBe(1);
  await wal.close();
});

function refuseMemory(): void {
  const spy = vi.spyOn(Buffer, "allocUnsafeSlow").mockImplementationOnce(() => {
    throw new RangeError("Array buffer allocation failed");
  });
  onTestFinished(() => spy.mockRestore());
}

test.each([
  { what: "there is no memory for direct writes", spoil: refuseMemory },
  { what: "the search for aligned memory fails", spoil: () => mislead("read", "EFAULT") },
])("a log is written through the cache if $what", async ({ spoil }) => {
  const path = await temporaryDirectory();
  spoil();
  await write(await openNodeDisk(path), mebi, [[10, 9000]]);
  await expectFiles(path, mebi, [[10, 9000]]);
});

const fill = Buffer.from("sixteen of fill.");

/** A new file with one block of fill, which grows by two more after `beforeFill`. */
async function filled(disk: Disk, name: string, beforeFill = (): void => {}): Promise<DiskFile> {
  const file = await disk.create(name);
  await file.write(0, [Buffer.alloc(4096, fill)]);
  beforeFill();
  await file.fillSynced?.(4096, 8192, fill);
  return file;
}

/** Expects such a file to hold 16 of each of `letters`, and then fill. Closes it. */
async function expectLetters(file: DiskFile, letters: string): Promise<void> {
  const wanted = Buffer.alloc(12_288, fill);
  wanted.write(letters.replaceAll(/./g, (letter) => letter.repeat(16)));
  expect(Buffer.from(await file.read(0, 20_000)).toString()).toBe(wanted.toString());
  await file.close();
}

test("a fill ends with a sync, which alone makes the new length durable in some kernels", async () => {
  const disk = await openNodeDisk(await temporaryDirectory());
  using sync = vi.spyOn(fs, "fdatasync");
  await expectLetters(await filled(disk, "a"), "");
  expect(sync).toHaveBeenCalledOnce();
});

test("a fill is written whole if its direct write is cut short", async () => {
  const path = await temporaryDirectory();
  const outcomes = (await takesDirectWrites(path)) ? [4096] : [];
  const file = await filled(await openNodeDisk(path), "a", () => mislead("writev", ...outcomes));
  await expectLetters(file, "");
});

test("a direct write keeps what was written into its block through the cache", async () => {
  const file = await filled(await openNodeDisk(await temporaryDirectory()), "a");
  await file.writeSynced(0, [Buffer.alloc(16, "a")], fill);
  await file.writeSynced(0, [Buffer.alloc(16, "b")]);
  await file.writeSynced(16, [Buffer.alloc(16, "c")], fill);
  await expectLetters(file, "bc");
});

test("the memory of a closed file goes to only one other", async () => {
  const disk = await openNodeDisk(await temporaryDirectory());
  await (await filled(disk, "closed")).close();
  const [first, second] = [await filled(disk, "first"), await filled(disk, "second")];
  await first.writeSynced(0, [Buffer.alloc(16, "a")], fill);
  await second.writeSynced(0, [Buffer.alloc(16, "x")], fill);
  await first.writeSynced(16, [Buffer.alloc(16, "b")], fill);
  await expectLetters(first, "ab");
  await expectLetters(second, "x");
});

test("many logs write at once from shared memory, and hold two descriptors for a file", async () => {
  const paths = await Promise.all(Array.from({ length: 20 }, () => temporaryDirectory()));
  const runs = paths.map((_, place) => [10 + place, 20_000 + place, 30, 9000, 9000]);
  const wals = await Promise.all(
    paths.map(async (path) => open(await openNodeDisk(path), 128 * 1024)),
  );
  using allocate = vi.spyOn(Buffer, "allocUnsafeSlow");
  await Promise.all(wals.map((wal, place) => append(wal, 10 + place)));
  expect(allocate.mock.calls.reduce((sum, [bytes]) => sum + bytes, 0)).toBeLessThan(mebi);
  await Promise.all(
    wals.map(async (wal, place) => {
      for (const length of runs[place]?.slice(1) ?? []) await append(wal, length);
    }),
  );
  if (process.platform === "linux") expect(descriptorCount(paths[0] ?? "")).toBe(2);
  await Promise.all(wals.map((wal) => wal.close()));
  for (const [place, path] of paths.entries()) {
    await expectFiles(path, 128 * 1024, runs.slice(place, place + 1));
  }
});

/** How many descriptors this process has of files in `directory`. */
function descriptorCount(directory: string): number {
  const inside = `${fs.realpathSync(directory)}/`;
  return fs.readdirSync("/proc/self/fd").filter((fd) => {
    const link = `/proc/self/fd/${fd}`;
    return fs.existsSync(link) && fs.readlinkSync(link).startsWith(inside);
  }).length;
}

test("a log whose files are used again holds all its entries", async () => {
  const disk = await openNodeDisk(await temporaryDirectory());
  const options = { identity, incarnation, segmentBytes: 64 * 1024 };
  const { wal, snapshots } = await openWal(disk, options);
  for (let round = 0; round < 4; round++) {
    for (const length of [20_000, 100, 9000, 20_000 + round]) await append(wal, length);
    const index = wal.lastIndex;
    const snapshot = { term: 1, index, confState: confStateOf([1]) };
    const metadata = { snapshot, members: new Uint8Array(0), id: incarnation, external: false };
    await (await snapshots.create(metadata)).commit();
    await wal.recycle(index);
  }
  const create = vi.spyOn(disk, "create");
  for (const length of [30_000, 30_000, 7]) await append(wal, length);
  await Promise.all([wal.close(), snapshots.close()]);
  expect(create.mock.calls).toEqual([[expect.stringMatching(/^closed-/)]]);
  const opened = await openWal(disk, options);
  expect(opened.storage.entries.slice(-3).map(({ data }) => data.length)).toEqual([
    30_000, 30_000, 7,
  ]);
  await opened.wal.close();
});

test("a block keeps its bytes even if a direct read misses its memory, as during a fork", async () => {
  const path = await temporaryDirectory();
  await write(await openNodeDisk(path), mebi, [[10]]);
  const wal = await open(await openNodeDisk(path), mebi);
  const { read } = fs;
  const spy = vi.spyOn(fs, "read").mockImplementation((...given: unknown[]) => {
    const [, memory, , length, , done] = given as [
      number,
      Buffer,
      0,
      number,
      0,
      (...all: unknown[]) => void,
    ];
    if (memory.length < 256 * 1024) return Reflect.apply(read, fs, given);
    Reflect.apply(
      read,
      fs,
      given.with(5, (error: unknown) => {
        memory.fill(0, 0, 2 * length);
        done(error, length);
      }),
    );
  });
  onTestFinished(() => spy.mockRestore());
  await append(wal, 20);
  await wal.close();
  await expectFiles(path, mebi, [[10], [20]]);
});

test("QUORATE_DIRECT_WRITES=0 keeps a log in the page cache", async () => {
  vi.stubEnv("QUORATE_DIRECT_WRITES", "0");
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(await takesDirectWrites(await temporaryDirectory())).toBe(false);
});
