import fs from "node:fs";
import { join } from "node:path";
import { backUpTo } from "@quorate/runtime";
import { beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { needs } from "../../../scripts/suite/needs.ts";
import { Ledger } from "../../runtime/test/ledger.ts";
import { lockDirectory } from "../src/disk/directory-lock.ts";
import { openNodeDisk, saveRescued } from "../src/disk/disk.ts";
import { poolCalls } from "../src/disk/file-calls.ts";
import { writeFlightRecord } from "../src/disk/flight-files.ts";
import { listenInDirectory } from "../src/disk/member-sockets.ts";
import { makePrivateFolder } from "../src/disk/private-files.ts";
import { orTemporary } from "../src/disk/temporary-directory.ts";
import { startMember } from "../src/replica/start.ts";
import { startBareHost } from "../src/host/open.ts";
import { backUpReplica } from "../src/recovery/back-up-replica.ts";
import { recoverReplica } from "../src/recovery/recover-replica.ts";
import { restoreSnapshot } from "../src/recovery/restore-snapshot.ts";
import { startJoined } from "./joined.ts";
import { pretendToBeRoot } from "./pretended-root.ts";
import { temporaryDirectory } from "./processes.ts";
import { smallBuffers } from "./small-buffers.ts";
import { freeAddresses } from "./tcp-nodes.ts";

const patient = { timeoutMs: 60_000 };
const segment = "0000000000000001.wal";

beforeEach(() => {
  const before = process.umask(0o022);
  return () => void process.umask(before);
});

async function alone(dataDir: string) {
  const [address = ""] = await freeAddresses(1);
  return { id: 1, cluster: { 1: address }, dataDir };
}

function closedLater<Open extends { close(): Promise<void> }>(open: Open): Open {
  onTestFinished(() => open.close());
  return open;
}

/** Each runs a member in `dataDir` for one write. */
const kinds = {
  async "a fixed member"(dataDir: string): Promise<void> {
    const options = { ...smallBuffers, ...(await alone(dataDir)), leadsAlone: true };
    const replica = await startMember({ ...options, stateMachine: new Ledger() });
    await closedLater(replica).propose("a", patient);
    await replica.close();
  },
  async "a local group"(dataDir: string): Promise<void> {
    const options = { ...smallBuffers, discover: "local", dataDir };
    const replica = await startJoined({ ...options, stateMachine: new Ledger() });
    await closedLater(replica).propose("a", patient);
    await replica.close();
  },
  async "a host"(dataDir: string): Promise<void> {
    const host = await startBareHost(await alone(dataDir));
    const replica = await closedLater(host).replica("a", {
      stateMachine: () => new Ledger(),
      create: true,
    });
    await replica.propose("a", patient);
    await host.close();
  },
};

function pathsIn(directory: string): string[] {
  const names = fs.readdirSync(directory, { recursive: true, encoding: "utf8" });
  return names.map((name) => join(directory, name));
}

function modeOf(path: string): number {
  return fs.lstatSync(path).mode & 0o777;
}

/** The paths below `directory` for which other users have any permission. */
function openPathsIn(directory: string): string[] {
  return pathsIn(directory).filter((path) => (modeOf(path) & 0o077) !== 0);
}

/** Gives everything below `directory` the modes that earlier releases gave it. */
function openAll(directory: string): void {
  for (const path of pathsIn(directory)) {
    if (/\.(gitignore|sockets)$/.test(path)) continue;
    fs.chmodSync(path, fs.statSync(path).isDirectory() ? 0o755 : 0o644);
  }
}

function writeFiles(directory: string, names: readonly string[]): string[] {
  const paths = names.map((name) => join(directory, name));
  for (const path of paths) fs.writeFileSync(path, "");
  return paths;
}

/** Moves `folder` aside, and puts a link to `target` in its place. Returns the function that undoes this. */
function replaceByLink(folder: string, target: string): () => void {
  fs.renameSync(folder, `${folder}.aside`);
  fs.symlinkSync(target, folder);
  return () => {
    fs.unlinkSync(folder);
    fs.renameSync(`${folder}.aside`, folder);
  };
}

describe.each(Object.entries(kinds))("%s", (_, run) => {
  test("makes private files and folders, and makes them private again at its next start", async () => {
    needs("POSIX files");
    const parent = await temporaryDirectory();
    const dataDir = join(parent, "data", "app");
    await run(dataDir);
    expect(pathsIn(parent)).toContainEqual(expect.stringContaining(segment));
    expect(openPathsIn(parent)).toEqual([]);

    openAll(parent);
    fs.mkdirSync(join(dataDir, "public"));
    const foreign = writeFiles(dataDir, ["notes.txt", join("public", segment)]);
    await run(dataDir);
    const kept = [join(parent, "data"), dataDir, join(dataDir, "public"), ...foreign];
    expect(openPathsIn(parent).toSorted()).toEqual(kept.toSorted());
  });

  test("that runs as root leaves everything to the directory's owner", async () => {
    needs("POSIX files");
    const dataDir = await temporaryDirectory();
    const owners = pretendToBeRoot();
    owners.set(dataDir, 1000);
    await run(dataDir);
    expect(pathsIn(dataDir)).toContainEqual(expect.stringContaining(segment));
    expect(pathsIn(dataDir).filter((path) => owners.of(path) !== 1000)).toEqual([]);
    expect(openPathsIn(dataDir)).toEqual([]);
  });
});

test("backups, restores, recoveries and flight records are private", async () => {
  needs("POSIX files");
  const parent = await temporaryDirectory();
  const [dataDir, snapshot] = [await orTemporary(join(parent, "data")), join(parent, "a.snap")];
  const options = { ...smallBuffers, ...(await alone(dataDir)), leadsAlone: true };
  const replica = await startMember({ ...options, stateMachine: new Ledger() });
  await closedLater(replica).propose("a", patient);
  await backUpReplica(replica, snapshot, patient);
  await replica.close();
  await writeFlightRecord(dataDir, Uint8Array.of(1));
  const cluster = { 1: "127.0.0.1:1", 2: "127.0.0.1:2", 3: "127.0.0.1:3" };
  await restoreSnapshot({ snapshot, id: 1, cluster, dataDir: join(parent, "restored") });
  await recoverReplica({ dataDirs: [join(parent, "restored")], into: join(parent, "recovered") });
  expect(fs.readdirSync(parent).toSorted()).toEqual(["a.snap", "data", "recovered", "restored"]);
  expect(openPathsIn(parent)).toEqual([]);
});

test("files that were set aside or left unfinished become private too", async () => {
  needs("POSIX files");
  const directory = await temporaryDirectory();
  writeFiles(directory, [
    ...["abandoned", "removed", "tmp"].map((ending) => `${segment}.${ending}`),
    "0000000000000002.snap",
    "instance.state.tmp",
    "instance.watched",
    "diverged",
    "lineage.jsonl",
    "flight-3.qfr",
    "data.rescued-20250101T000000Z-0a0b0c0d.snap",
  ]);
  const foreign = writeFiles(directory, ["address", "secret", "shop.snap"]);
  await openNodeDisk(directory);
  expect(openPathsIn(directory).toSorted()).toEqual(foreign);
});

test("no link is followed to change a mode or an owner", async () => {
  needs("POSIX files");
  const [directory, outside] = [await temporaryDirectory(), await temporaryDirectory()];
  fs.mkdirSync(join(outside, "log"));
  const [soft = "", hard = ""] = writeFiles(outside, ["soft", "hard", join("log", segment)]);
  fs.symlinkSync(soft, join(directory, segment));
  fs.linkSync(hard, join(directory, "reserve"));
  fs.symlinkSync(outside, join(directory, "host-logs"));
  const owners = pretendToBeRoot();
  owners.set(directory, 1000);
  await openNodeDisk(directory);
  expect(openPathsIn(outside)).toEqual(pathsIn(outside));
  expect(pathsIn(outside).map((path) => owners.of(path))).toEqual([0, 0, 0, 0]);
});

test("among the logs of a host, a folder with another name keeps its mode", async () => {
  needs("POSIX files");
  const directory = await temporaryDirectory();
  const folders = ["catalog", "group-1-2", "notes"].map((name) =>
    join(directory, "host-logs", name),
  );
  for (const folder of folders) fs.mkdirSync(folder, { recursive: true });
  await openNodeDisk(directory);
  expect(folders.map(modeOf)).toEqual([0o700, 0o700, 0o755]);
});

test("a local process does not write its address through a link", async () => {
  needs("POSIX files");
  const [dataDir, outside] = [await temporaryDirectory(), await temporaryDirectory()];
  const [notes = ""] = writeFiles(outside, ["notes"]);
  fs.mkdirSync(join(dataDir, "1"));
  fs.symlinkSync(notes, join(dataDir, "1", "address"));
  await kinds["a local group"](dataDir);
  expect(fs.readFileSync(notes, "utf8")).toBe("");
});

test("a link that takes the place of the folder for sockets keeps its target's mode", async () => {
  needs("POSIX files");
  const [directory, outside] = [await temporaryDirectory(), await temporaryDirectory()];
  const folder = join(directory, ".sockets");
  fs.mkdirSync(folder);
  fs.chmodSync(outside, 0o755);
  const { lstat } = fs.promises;
  const spy = vi.spyOn(fs.promises, "lstat").mockImplementationOnce(async (path) => {
    const found = await lstat(path);
    fs.rmdirSync(folder);
    fs.symlinkSync(outside, folder);
    return found;
  });
  onTestFinished(() => spy.mockRestore());
  await expect(listenInDirectory(directory, "ab", () => {})).rejects.toThrow("this user alone");
  expect(modeOf(outside)).toBe(0o755);
});

test("root keeps what it has left earlier, and leaves the files of others alone", async () => {
  needs("POSIX files");
  const directory = await temporaryDirectory();
  const [own = "", foreign = ""] = writeFiles(directory, [segment, "reserve"]);
  const owners = pretendToBeRoot();
  owners.set(directory, 1000);
  owners.set(foreign, 1001);
  await openNodeDisk(directory);
  expect([owners.of(own), modeOf(own)]).toEqual([0, 0o600]);
  expect([owners.of(foreign), modeOf(foreign)]).toEqual([1001, 0o644]);
});

test("the directory's owner can reach the lock and the socket of root", async () => {
  needs("POSIX files");
  const directory = await temporaryDirectory();
  const owners = pretendToBeRoot();
  owners.set(directory, 1000);
  const lock = await lockDirectory(directory);
  onTestFinished(() => lock.release());
  onTestFinished(await listenInDirectory(directory, "ab", (socket) => socket.destroy()));
  expect(pathsIn(directory).map((path) => owners.of(path))).toEqual([1000, 1000, 1000]);
});

test("a file that a stranger has put into root's shared directory gains the stranger nothing", async () => {
  needs("POSIX files");
  const dataDir = await temporaryDirectory();
  fs.chmodSync(dataDir, 0o777);
  const owners = pretendToBeRoot();
  await kinds["a fixed member"](dataDir);
  const [planted = ""] = writeFiles(dataDir, ["flight-1.qfr"]);
  owners.set(planted, 1000);
  await kinds["a fixed member"](dataDir);
  await writeFlightRecord(dataDir, Uint8Array.of(1));
  expect(pathsIn(dataDir).filter((path) => owners.of(path) !== 0)).toEqual([planted]);
});

test("a link that takes the place of a folder during a start changes no file behind it", async () => {
  needs("Linux");
  const [directory, outside] = [await temporaryDirectory(), await temporaryDirectory()];
  const logs = join(directory, "host-logs");
  for (const folder of [logs, outside]) fs.mkdirSync(join(folder, "catalog"), { recursive: true });
  writeFiles(outside, [join("catalog", segment)]);
  const owners = pretendToBeRoot();
  owners.set(directory, 1000);
  vi.mocked(fs.promises.lstat).mockImplementationOnce(async () => {
    const found = fs.lstatSync(logs);
    replaceByLink(logs, outside);
    return found;
  });
  await openNodeDisk(directory);
  expect(fs.readlinkSync(logs)).toBe(outside);
  expect(pathsIn(outside).map((path) => owners.of(path))).toEqual([0, 0]);
  expect(pathsIn(outside).map(modeOf)).toEqual([0o755, 0o644]);
});

test("root keeps a new file that a short-lived link has led into a directory of its own", async () => {
  needs("Linux");
  const [directory, outside] = [join(await temporaryDirectory(), "1"), await temporaryDirectory()];
  const disk = await openNodeDisk(directory);
  await (await disk.create("first")).close();
  const owners = pretendToBeRoot();
  owners.set(directory, 1000);
  writeFiles(directory, ["second"]);
  const undo = replaceByLink(directory, outside);
  vi.mocked(poolCalls).call.mockImplementationOnce((name, args, done) => {
    poolCalls.call(name, args, (error, result) => {
      undo();
      done(error, result);
    });
  });
  await (await disk.create("second")).close();
  expect(owners.of(join(outside, "second"))).toBe(0);
});

test("root keeps an old folder that takes the place of a new one", async () => {
  needs("POSIX files");
  const directory = await temporaryDirectory();
  const [old, path] = [join(directory, "old"), join(directory, "new")];
  fs.mkdirSync(old);
  writeFiles(old, ["secret"]);
  const owners = pretendToBeRoot();
  owners.set(directory, 1000);
  using spy = vi.spyOn(fs.promises, "mkdir");
  spy.mockImplementationOnce(async () => {
    fs.renameSync(old, path);
    return undefined;
  });
  await makePrivateFolder(path);
  expect(owners.of(path)).toBe(0);
});

test("a state that root rescues belongs to the directory's owner", async () => {
  needs("POSIX files");
  const directory = await temporaryDirectory();
  const owners = pretendToBeRoot();
  owners.set(directory, 1000);
  const options = { ...smallBuffers, ...(await alone(directory)), leadsAlone: true };
  const replica = await startMember({ ...options, stateMachine: new Ledger() });
  await closedLater(replica).propose("a", patient);
  const { path } = await saveRescued(directory, (disk) => backUpTo(replica, disk, patient));
  expect([owners.of(path), modeOf(path)]).toEqual([1000, 0o600]);
});

test("root keeps a file that it could no longer use as another user's", async () => {
  needs("POSIX files");
  const directory = await temporaryDirectory();
  const owners = pretendToBeRoot({ failing: ["access"] });
  owners.set(directory, 1000);
  expect(owners.of(await writeFlightRecord(directory, Uint8Array.of(1)))).toBe(0);
});

test("a member starts where neither a mode nor an owner can be changed", async () => {
  needs("POSIX files");
  const dataDir = await temporaryDirectory();
  await kinds["a fixed member"](dataDir);
  openAll(dataDir);
  const owners = pretendToBeRoot({ failing: ["fchown", "lchown"] });
  owners.set(dataDir, 1000);
  const file = await fs.promises.open(dataDir);
  const prototype = Object.getPrototypeOf(file) as typeof file;
  await file.close();
  using _chmod = vi.spyOn(prototype, "chmod").mockRejectedValue(new Error("EPERM"));
  await kinds["a fixed member"](dataDir);
  const path = join(dataDir, segment);
  expect([owners.of(path), modeOf(path)]).toEqual([0, 0o644]);
});
