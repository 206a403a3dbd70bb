import fs from "node:fs";
import { mkdir, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { constants } from "node:os";
import { join } from "node:path";
import { getSystemErrorName } from "node:util";
import { AssertionError, RaftError } from "@quorate/core";
import { ManualClock } from "@quorate/runtime/testing";
import { FatalDiskError, isPassingDiskError, NoRoomToSyncError, openWal } from "@quorate/wal";
import { diskConformance } from "@quorate/wal/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import { needs } from "../../../scripts/suite/needs.ts";
import { takesDirectWrites } from "../src/disk/direct.ts";
import { dropBytes, NodeDisk, openFile, openNodeDisk } from "../src/disk/disk.ts";
import { BusyDisks, GroupDisk } from "../src/host/group-disk.ts";
import { storageError, syncError } from "../src/system/storage-error.ts";
import { temporaryDirectory } from "./processes.ts";

let directory = "";
diskConformance(
  async () => {
    directory = await temporaryDirectory();
    return openNodeDisk(directory);
  },
  {
    test,
    equal: (actual, expected, claim) => expect({ [claim]: actual }).toEqual({ [claim]: expected }),
    reopen: () => openNodeDisk(directory),
  },
);

test("openNodeDisk creates the directory and what is missing above it", async () => {
  const path = join(await temporaryDirectory(), "a", "b", "c");
  const disk = await openNodeDisk(path);
  const file = await disk.create("log");
  await file.write(0, [Buffer.from("hello")]);
  await file.close();
  expect(await readFile(join(path, "log"), "utf8")).toBe("hello");
  await openNodeDisk(path);
});

test("openNodeDisk refuses a path that is no directory", async () => {
  const path = join(await temporaryDirectory(), "file");
  await writeFile(path, "");
  await expect(openNodeDisk(path)).rejects.toThrow(`storage_failed: cannot create the directory`);
});

test("openNodeDisk gives up where the parent exists and takes no directories", async () => {
  needs("Linux");
  for (const path of ["/proc/quorate", "/proc/quorate/1"]) {
    const error = `cannot create the directory ${path}: ENOENT`;
    await expect(openNodeDisk(path)).rejects.toThrow(error);
  }
});

test("NodeDisk lists the regular files that could be its own, and nothing else", async () => {
  needs("POSIX files");
  const path = await temporaryDirectory();
  const disk = await openNodeDisk(path);
  await (await disk.create("0001.log")).close();
  await mkdir(join(path, "lost+found"));
  await writeFile(join(path, ".hidden"), "");
  await writeFile(join(path, "a b"), "");
  await symlink("0001.log", join(path, "link"));
  const server = createServer();
  await new Promise<void>((done) => {
    server.listen(join(path, "socket"), done);
  });
  expect(await disk.list()).toEqual(["0001.log"]);
  server.close();
});

test("NodeDisk tells that more files and bytes fit", async () => {
  const disk = await openNodeDisk(await temporaryDirectory());
  expect(await disk.isOutOfFiles()).toBe(false);
  expect(await disk.freeBytes()).toSatisfy((bytes: number) => bytes > 0 && bytes < Infinity);
});

const [ext4, fuse, mebi] = [0xef53, 0x65735546, 2 ** 20];

test.for([
  ["virtiofs", { type: fuse, bsize: mebi, frsize: 16_384 }, 16_384],
  ["virtiofs, for a runtime without frsize", { type: fuse, bsize: mebi }, 4096],
  ["another FUSE", { type: fuse, bsize: 131_072 }, 131_072],
  ["a file system with large blocks", { type: ext4, bsize: mebi }, mebi],
] as const)("NodeDisk knows the unit of free space on %s", async ([, sizes, unit]) => {
  const statfs = vi.spyOn(fs, "statfs").mockImplementation((...args: unknown[]) => {
    const answer = args.at(-1) as (error: null, stats: object) => void;
    answer(null, { blocks: 100, bfree: 20, bavail: 10, ...sizes });
  });
  onTestFinished(() => statfs.mockRestore());
  expect(await new NodeDisk("data").freeBytes()).toBe(10 * unit);
});

test.for(["new", "old"])("a %s directory opens although Deno forbids its parent", async (age) => {
  const parent = await temporaryDirectory();
  const path = join(parent, "data");
  if (age === "old") await mkdir(path);
  for (const name of ["stat", "open"] as const) {
    const original = fs[name];
    const spy = vi.spyOn(fs, name).mockImplementation((...args: unknown[]) => {
      if (String(args[0]).startsWith(path)) return Reflect.apply(original, fs, args);
      (args.at(-1) as (error: Error) => void)(
        Object.assign(new Error("no"), { name: "NotCapable" }),
      );
    });
    onTestFinished(() => spy.mockRestore());
  }
  expect(await (await openNodeDisk(path)).list()).toEqual([]);
});

test("NodeDisk takes plain names only", async () => {
  const disk = await openNodeDisk(await temporaryDirectory());
  for (const name of ["", ".", "..", "a/b", "../a", "/a", ".a", "a\0b", "a\\b", "n".repeat(201)]) {
    await expect(disk.create(name)).rejects.toThrow(AssertionError);
  }
});

test("a file writes more chunks than one system call takes, joined or not", async () => {
  const disk = await openNodeDisk(await temporaryDirectory());
  const file = await disk.create("log");
  for (const [count, bytes] of [
    [3000, 7],
    [3000, 100],
    [2, 500_000],
  ] as const) {
    const chunks = Array.from({ length: count }, (_, i) => new Uint8Array(bytes).fill(i));
    await file.write(11, chunks);
    const read = await file.read(11, count * bytes);
    expect(Buffer.concat(chunks).equals(read)).toBe(true);
  }
  await file.close();
});

test("what is written synced is durable when the write ends", async () => {
  const path = await temporaryDirectory();
  const disk = await openNodeDisk(path);
  const [writes, syncs] = [vi.spyOn(fs, "writev"), vi.spyOn(fs, "fdatasync")];
  onTestFinished(() => {
    vi.restoreAllMocks();
  });
  const files = [await disk.create("log"), await openFile(join(path, "copy"), "wx+", "create")];
  for (const file of files) {
    writes.mockClear();
    await file.writeSynced(3, [Buffer.from("hello")]);
    const fd = writes.mock.lastCall?.[0] ?? 0;
    const isSynced = process.platform === "linux" && (await openFlags(fd)) & fs.constants.O_DSYNC;
    if (!isSynced) expect(syncs).toHaveBeenLastCalledWith(fd, expect.anything());
    await file.close();
  }
  // Only a log is worth a descriptor of its own, and only one.
  const hasSynced = process.platform === "linux" && !(await takesDirectWrites(path));
  expect(syncs).toHaveBeenCalledTimes(hasSynced ? 1 : 2);
});

/** How descriptor `fd` of this process was opened, as Linux tells. */
async function openFlags(fd: number): Promise<number> {
  const info = await readFile(`/proc/self/fdinfo/${fd}`, "utf8");
  return Number.parseInt(/^flags:\s*(\d+)/m.exec(info)?.[1] ?? "", 8);
}

test("what a file reads is a plain byte array, whose slices are copies", async () => {
  const disk = await openNodeDisk(await temporaryDirectory());
  const file = await disk.create("log");
  await file.write(0, [Uint8Array.of(1, 2, 3)]);
  const bytes = await file.read(0, 3);
  bytes.slice(0, 1).fill(9);
  expect([...bytes]).toEqual([1, 2, 3]);
  await file.close();
});

test("a file that was closed is not used again", async () => {
  const disk = await openNodeDisk(await temporaryDirectory());
  const file = await disk.create("log");
  await file.close();
  await expect(file.size()).rejects.toThrow(AssertionError);
  await expect(file.write(0, [Uint8Array.of(1)])).rejects.toThrow(AssertionError);
});

test("dropBytes leaves what a short write did not take", () => {
  const chunks = [Uint8Array.of(1, 2), Uint8Array.of(), Uint8Array.of(3, 4, 5)];
  const whole = [1, 2, 3, 4, 5];
  for (let count = 0; count <= whole.length; count++) {
    expect(dropBytes(chunks, count).flatMap((chunk) => [...chunk])).toEqual(whole.slice(count));
  }
});

test("a sync of a directory that cannot be opened says that it has not begun", async () => {
  needs("POSIX files");
  const disk = new NodeDisk(await temporaryDirectory());
  using open = vi.spyOn(fs, "open");
  open.mockImplementationOnce((...args: unknown[]) => {
    (args.at(-1) as (error: Error) => void)(Object.assign(new Error("told"), { code: "EMFILE" }));
  });
  await expect(disk.syncDirectory()).rejects.toMatchObject({ outcome: "not-applied" });
  expect(syncError("directory", new Error("EIO")).outcome).toBe("unknown");
});

test("a directory that is gone is no passing error, unlike a file that is", async () => {
  needs("POSIX files");
  const directory = await temporaryDirectory();
  const busyDisks = new BusyDisks(new ManualClock(), 0);
  const missing = join(directory, "missing");
  for (const disk of [new NodeDisk(missing), new GroupDisk(missing, busyDisks, true)]) {
    await expect(disk.list()).rejects.toBeInstanceOf(FatalDiskError);
    await expect(disk.create("a")).rejects.toBeInstanceOf(FatalDiskError);
    await expect(disk.syncDirectory()).rejects.toBeInstanceOf(FatalDiskError);
  }
  expect(await new NodeDisk(directory).open("a").catch(isPassingDiskError)).toBe(true);
});

test("a log ends once it finds its directory deleted, and does not wait for a segment", async () => {
  needs("POSIX files");
  const directory = join(await temporaryDirectory(), "data");
  const { wal } = await openWal(await openNodeDisk(directory), {
    identity: { clusterId: "test", nodeId: 1 },
    incarnation: new Uint8Array(16).fill(1),
    segmentBytes: 4096,
  });
  onTestFinished(() => wal.close());
  await rm(directory, { recursive: true });
  const entries = [{ term: 1, index: 1, kind: "command", data: new Uint8Array(5000) } as const];
  const hardState = { ...wal.hardState, term: 1 };
  const untilRetry = (): Promise<void> => Promise.reject(new Error("the append waits"));
  await expect(wal.append({ entries, hardState }, { untilRetry })).rejects.toThrow("ENOENT");
});

test("only a want of room is a full disk, and a failed sync never is", () => {
  const system = (code: string): Error => Object.assign(new Error(`${code}: told`), { code });
  expect(storageError("write f", system("ENOSPC")).code).toBe("disk_full");
  expect(storageError("write f", system("EDQUOT")).code).toBe("disk_full");
  expect(storageError("write f", system("EIO")).code).toBe("storage_failed");
  expect(storageError("write f", system("EIO")).message).toBe(
    "storage_failed: cannot write f: EIO: told",
  );
  expect(syncError("f", system("ENOSPC")).code).toBe("storage_failed");
  expect(syncError("f", system("EDQUOT"))).toBeInstanceOf(NoRoomToSyncError);
  expect(syncError("f", system("EIO"))).not.toBeInstanceOf(NoRoomToSyncError);
  expect(storageError("write f", system("EIO")).cause).toBeInstanceOf(Error);
});

test("an exceeded quota is a full disk, named or not", () => {
  needs("POSIX files");
  const errno = -constants.errno.EDQUOT;
  const error = Object.assign(new Error("told"), { errno, code: getSystemErrorName(errno) });
  expect(storageError("write f", error).code).toBe("disk_full");
});

// Linux has a device that is always full.
test("a full file system is reported as such", async () => {
  needs("Linux");
  const path = await temporaryDirectory();
  await symlink("/dev/full", join(path, "full"));
  const file = await (await openNodeDisk(path)).open("full");
  const failure: unknown = await file.write(0, [Uint8Array.of(1)]).catch((error: unknown) => error);
  expect(failure).toBeInstanceOf(RaftError);
  expect(failure).toMatchObject({ code: "disk_full", outcome: "not-applied" });
  await file.close();
});

test("a disk works where functions of node:fs pass undefined in place of no error, as in Deno", async () => {
  const names = [
    "close",
    "fdatasync",
    "fstat",
    "fsync",
    "ftruncate",
    "mkdir",
    "open",
    "read",
  ] as const;
  for (const name of [...names, "readdir", "rename", "unlink", "writev"] as const) {
    const original = fs[name];
    const value = (...given: unknown[]): void => {
      const callback = given.pop();
      const answer = (error: unknown, ...rest: unknown[]): void => {
        if (typeof callback !== "function") return expect.unreachable();
        Reflect.apply(callback, undefined, [error ?? undefined, ...rest]);
      };
      Reflect.apply(original, fs, [...given, answer]);
    };
    Object.defineProperty(fs, name, { value, configurable: true, writable: true });
    onTestFinished(() => void Object.defineProperty(fs, name, { value: original }));
  }
  const disk = await openNodeDisk(join(await temporaryDirectory(), "new"));
  const file = await disk.create("log.tmp");
  await file.writeSynced(0, [Buffer.from("hello")]);
  await file.sync();
  await file.truncate(4);
  expect(String(Buffer.from(await file.read(0, await file.size())))).toBe("hell");
  await file.close();
  await disk.rename("log.tmp", "log");
  await disk.syncDirectory();
  expect(await disk.list()).toEqual(["log"]);
  await disk.remove("log");
  expect(await disk.list()).toEqual([]);
  await expect(disk.remove("log")).rejects.toThrow("ENOENT");
});
