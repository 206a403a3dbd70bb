import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { join } from "node:path";
import { ManualClock } from "@quorate/runtime/testing";
import { type Disk, openWal, type Wal } from "@quorate/wal";
import { diskConformance, MemoryDisk } from "@quorate/wal/testing";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { needs } from "../../../scripts/suite/needs.ts";
import { DirectoryTarget } from "../src/backup/directory.ts";
import { openNodeDisk } from "../src/disk/disk.ts";
import { called, type FileCalls, poolCalls, useFileThreads } from "../src/disk/file-calls.ts";
import { LazyThread } from "../src/thread/file-threads.ts";
import { FileWorker } from "../src/thread/file-worker.ts";
import { temporaryDirectory } from "./processes.ts";

const workers: FileWorker[] = [];

function newWorker(): FileWorker {
  const worker = new FileWorker();
  workers.push(worker);
  return worker;
}

const thread = (): LazyThread => new LazyThread(new ManualClock(), false, newWorker);
const threads = { log: thread(), bulk: thread(), data: thread(), backup: thread() };

function started(lazy: LazyThread): Promise<FileCalls | undefined> {
  return lazy.use(async (calls) => calls);
}

async function callsOf(kind: keyof typeof threads): Promise<FileCalls> {
  return (await started(threads[kind])) ?? expect.unreachable("the thread starts");
}

beforeAll(async () => {
  await Promise.all([callsOf("log"), callsOf("bulk"), callsOf("data"), callsOf("backup")]);
  useFileThreads(threads);
});

afterAll(async () => {
  useFileThreads(undefined);
  await Promise.all(workers.map((worker) => worker.stop()));
});

let directory = "";
diskConformance(async () => openNodeDisk((directory = await temporaryDirectory())), {
  test,
  equal: (actual, expected, claim) => expect({ [claim]: actual }).toEqual({ [claim]: expected }),
  reopen: () => openNodeDisk(directory),
});

async function open(disk: Disk, segmentBytes: number): Promise<Wal> {
  const identity = { nodeId: 1, clusterId: "threads" };
  return (await openWal(disk, { identity, incarnation: new Uint8Array(16), segmentBytes })).wal;
}

function append(wal: Wal, length: number): Promise<void> {
  const index = wal.lastIndex + 1;
  const data = Buffer.alloc(length, `entry ${index}`);
  const hardState = { term: 1, vote: 1, commitIndex: 0 };
  return wal.append({ entries: [{ term: 1, index, kind: "command", data }], hardState });
}

test.for(["1", "0"])(
  "a log has the same bytes as in memory, and never uses the pool, with QUORATE_DIRECT_WRITES=%s",
  async (direct) => {
    vi.stubEnv("QUORATE_DIRECT_WRITES", direct);
    const pool = vi.spyOn(poolCalls, "call");
    onTestFinished(() => {
      vi.unstubAllEnvs();
      pool.mockRestore();
    });
    const [path, model] = [await temporaryDirectory(), new MemoryDisk()];
    for (const disk of [await openNodeDisk(path), model]) {
      // The longest batch exceeds what is copied to a thread at once.
      for (const lengths of [[10, 5000, 20_000, 2_500_000], [10]]) {
        const wal = await open(disk, 256 * 1024);
        for (const length of lengths) await append(wal, length);
        await wal.close();
      }
    }
    for (const name of await model.list()) {
      expect(fs.readFileSync(join(path, name)).equals(model.readFile(name)), name).toBe(true);
    }
    expect(pool).not.toHaveBeenCalled();
  },
);

/** Does `work` while the threads of `kinds` are in a call that does not end. */
async function whileHanging(
  kinds: readonly (keyof typeof threads)[],
  work: () => Promise<void>,
): Promise<void> {
  needs("a POSIX shell");
  // To open a pipe takes until somebody opens its other end.
  const pipe = join(await temporaryDirectory(), "pipe");
  execFileSync("mkfifo", [pipe]);
  const hanging = (await Promise.all(kinds.map(callsOf))).map(async (calls) => {
    await called(calls, "close", [await called(calls, "open", [pipe, "r", 0])]);
  });
  let ending: Promise<void> | undefined;
  const release = async (): Promise<void> => {
    const writer = fs.openSync(pipe, "r+");
    await Promise.all(hanging);
    fs.closeSync(writer);
  };
  onTestFinished(() => (ending ??= release()));
  await work();
  await (ending ??= release());
}

test("an append does not wait for a call of another file, or of a backup directory", async () => {
  const wal = await open(await openNodeDisk(await temporaryDirectory()), 256 * 1024);
  await append(wal, 10);
  await whileHanging(["bulk", "data", "backup"], async () => {
    for (const length of [10, 20_000, 10]) await append(wal, length);
  });
  expect(wal.lastIndex).toBe(4);
  await wal.close();
});

test("the first append after a start moves its segment to the log's thread", async () => {
  const disk = await openNodeDisk(await temporaryDirectory());
  const first = await open(disk, 256 * 1024);
  await append(first, 10);
  await first.close();
  const wal = await open(disk, 256 * 1024);
  await whileHanging(["bulk", "data"], () => append(wal, 10));
  expect(await wal.read(1)).toHaveLength(2);
  await wal.close();
});

test("the log begins new segments while a snapshot or a read hangs", async () => {
  const wal = await open(await openNodeDisk(await temporaryDirectory()), 16 * 1024);
  await whileHanging(["bulk"], async () => {
    for (let count = 0; count < 4; count++) await append(wal, 10_000);
  });
  expect(wal.lastIndex).toBe(4);
  await wal.close();
});

test("reads of old entries and snapshots wait neither for an append nor for a new segment", async () => {
  const disk = await openNodeDisk(await temporaryDirectory());
  const wal = await open(disk, 16 * 1024);
  for (let count = 0; count < 3; count++) await append(wal, 10_000);
  await whileHanging(["log", "data"], async () => {
    for (const index of [1, 3]) expect(await wal.read(index)).toMatchObject([{ index }]);
    const name = "0000000000000001.snap";
    const file = await disk.create(`${name}.tmp`);
    await file.write(0, [Buffer.from("state")]);
    await file.sync();
    await file.close();
    await disk.rename(`${name}.tmp`, name);
    await disk.remove(name);
  });
  await wal.close();
});

test("a backup directory stores a large file, and uses the pool not even at first", async () => {
  const pool = vi.spyOn(poolCalls, "call");
  useFileThreads({ ...threads, backup: thread() });
  onTestFinished(() => {
    pool.mockRestore();
    useFileThreads(threads);
  });
  const target = new DirectoryTarget(await temporaryDirectory());
  const content = Buffer.alloc(5_000_001, "content");
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield content;
  }
  expect(await target.create("a.snap", chunks(), content.length)).toBe(true);
  expect(await target.create("a.snap", chunks(), content.length)).toBe(false);
  expect(await target.list()).toEqual([{ name: "a.snap", bytes: content.length }]);
  expect(content.equals(await target.read("a.snap", 0, content.length))).toBe(true);
  expect(pool).not.toHaveBeenCalled();
});

test("a write has the present bytes of its own memory, whichever memory the last one had", async () => {
  const calls = await callsOf("log");
  const path = join(await temporaryDirectory(), "file");
  const fd = fs.openSync(path, "w");
  onTestFinished(() => fs.closeSync(fd));
  const shared = (): Buffer => Buffer.from(new SharedArrayBuffer(4));
  const [first, second, copied] = [shared(), shared(), Buffer.alloc(4)];
  for (const [place, memory] of [first, first, second, copied, copied, second, first].entries()) {
    memory.write(`..${place}.`);
    await called(calls, "write", [fd, memory, 2, 1, place]);
  }
  expect(fs.readFileSync(path, "utf8")).toBe("0123456");
});

test("an error arrives as the pool would give it", async () => {
  const path = join(await temporaryDirectory(), "missing");
  const [own, pooled] = await Promise.all(
    [await callsOf("data"), poolCalls].map((calls) =>
      called(calls, "rename", [path, `${path}2`]).catch((error: unknown) => error),
    ),
  );
  expect(own).toMatchObject({ code: "ENOENT", syscall: "rename" });
  expect(own).toHaveProperty("errno", Reflect.get(new Object(pooled), "errno"));
  expect(own).toEqual(pooled);
});

test("a thread that has ended fails its calls, and another takes its place", async () => {
  const clock = new ManualClock();
  const retried = new LazyThread(clock, false, newWorker);
  const first = (await started(retried)) ?? expect.unreachable("the thread starts");
  await workers.at(-1)?.stop();
  await expect(called(first, "stat", ["."])).rejects.toThrow("the thread for files has ended");
  clock.advance(10_000);
  expect([undefined, first]).not.toContain(await started(retried));
});

test("a thread that cannot start is tried again, but not for every call", async () => {
  const clock = new ManualClock();
  const start = vi.fn<() => FileWorker>(newWorker).mockImplementationOnce(() => {
    throw new Error("EMFILE");
  });
  const retried = new LazyThread(clock, false, start);
  expect([await started(retried), await started(retried)]).toEqual([undefined, undefined]);
  expect(start).toHaveBeenCalledOnce();
  clock.advance(10_000);
  expect(await started(retried)).toBeDefined();
});

/** A thread that ends when it is idle, and how many workers it has started. */
function endingThread() {
  const [clock, start] = [new ManualClock(), vi.fn<() => FileWorker>(newWorker)];
  return { clock, start, lazy: new LazyThread(clock, true, start) };
}

test("an idle thread ends, but not with an open file, a call under way or a user", async () => {
  needs("a POSIX shell");
  const { clock, start, lazy } = endingThread();
  const pipe = join(await temporaryDirectory(), "pipe");
  execFileSync("mkfifo", [pipe]);
  const calls = await lazy.use(async (given) => {
    clock.advance(3_600_000);
    return given ?? expect.unreachable("the thread starts");
  });
  const opening = called(calls, "open", [pipe, "r", 0]);
  clock.advance(3_600_000);
  const writer = fs.openSync(pipe, "r+");
  const fd = await opening;
  fs.closeSync(writer);
  clock.advance(3_600_000);
  expect(await started(lazy)).toBe(calls);
  await called(calls, "close", [fd]);
  await expect(called(calls, "open", [`${pipe}-missing`, "r", 0])).rejects.toThrow("ENOENT");

  clock.advance(20_000);
  await vi.waitFor(
    () => expect(start.mock.results[0]?.value).toHaveProperty("state", "ended"),
    60_000,
  );
  expect([undefined, calls]).not.toContain(await started(lazy));
});

test.for([
  { everyMs: 5000, startCount: 1 },
  { everyMs: 60_000, startCount: 4 },
])(
  "a thread that is used every $everyMs ms is started $startCount times",
  async ({ everyMs, startCount }) => {
    const { clock, start, lazy } = endingThread();
    for (let count = 0; count < 100; count++) {
      expect(await started(lazy)).toBeDefined();
      clock.advance(everyMs);
    }
    expect(start).toHaveBeenCalledTimes(startCount);
  },
);

test("without its thread, the work on snapshots goes to the thread for data, and not to the pool", async () => {
  const pool = vi.spyOn(poolCalls, "call");
  onTestFinished(() => {
    pool.mockRestore();
    useFileThreads(threads);
  });
  useFileThreads({ ...threads, bulk: new LazyThread(new ManualClock(), true, () => undefined) });
  const disk = await openNodeDisk(await temporaryDirectory());
  await (await disk.create("0000000000000001.snap")).close();
  await disk.remove("0000000000000001.snap");
  expect(pool).not.toHaveBeenCalled();
});
