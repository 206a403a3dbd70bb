// The sockets of a member, after a platform has changed the modes or the owner of its volume.
import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";
import { join } from "node:path";
import type { RaftError } from "@quorate/core";
import { expect, onTestFinished, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { needs } from "../../../scripts/suite/needs.ts";
import { connectInDirectory, listenInDirectory } from "../src/disk/member-sockets.ts";
import { pretendToBeRoot } from "./pretended-root.ts";
import { temporaryDirectory } from "./processes.ts";
import { until } from "./until.ts";

/** A member that greets whomever it lets in. */
async function memberIn(directory: string) {
  needs("POSIX files");
  const warnings: RaftError[] = [];
  const greet = (socket: net.Socket): void => void socket.on("error", () => {}).end("hello");
  onTestFinished(await listenInDirectory(directory, "ab", greet, (error) => warnings.push(error)));
  return { folder: join(directory, ".sockets"), warnings };
}

async function textOf(socket: net.Socket): Promise<string> {
  let text = "";
  socket.on("data", (piece) => (text += String(piece)));
  await once(socket, "close");
  return text;
}

function untilReached(directory: string): Promise<void> {
  const greeting = async (): Promise<string> =>
    textOf((await connectInDirectory(directory)).socket);
  return until("a script gets in", async () => (await greeting().catch(String)) === "hello");
}

/** Keeps the inode of `folder` from a new folder, which would seem to have the same owner. */
function keepInode(folder: string): void {
  const fd = fs.openSync(folder, "r");
  onTestFinished(() => fs.closeSync(fd));
}

function hideUser(): void {
  const getuid = vi.spyOn(process as Required<typeof process>, "getuid");
  getuid.mockImplementation(() => {
    throw new Error('Requires sys access to "uid"');
  });
  onTestFinished(() => getuid.mockRestore());
}

test("a member whose sandbox hides its user says which permission it needs", async () => {
  needs("POSIX files");
  const directory = await temporaryDirectory();
  hideUser();
  await expect(memberIn(directory)).rejects.toThrow(/cannot reach .*--allow-sys=uid/);
});

test("a script whose sandbox hides its user says which permission it needs", async () => {
  const directory = await temporaryDirectory();
  await memberIn(directory);
  hideUser();
  await expect(connectInDirectory(directory)).rejects.toThrow(/--allow-sys=uid/);
});

longTest("a running member makes its folder private again", async () => {
  const directory = await temporaryDirectory();
  const { folder, warnings } = await memberIn(directory);
  fs.chmodSync(folder, 0o770);
  await untilReached(directory);
  expect([fs.statSync(folder).mode & 0o777, warnings]).toEqual([0o700, []]);
});

test("nobody gets in while the folder is open to others", async () => {
  const directory = await temporaryDirectory();
  const { folder } = await memberIn(directory);
  const [name = ""] = fs.readdirSync(folder);
  // A short name keeps the path within the limit for sockets.
  const link = join(directory, "s");
  fs.symlinkSync(join(folder, name), link);
  expect(await textOf(net.connect(link))).toBe("hello");
  fs.chmodSync(folder, 0o770);
  expect(await textOf(net.connect(link)).catch(() => "")).toBe("");
});

longTest(
  "a socket that was open to others is replaced, although its folder is private again",
  async () => {
    const directory = await temporaryDirectory();
    const { folder } = await memberIn(directory);
    const [name = ""] = fs.readdirSync(folder);
    // While the folder was open, the socket was moved out of it. Then another listener has repaired the folder.
    const moved = join(directory, "s");
    fs.renameSync(join(folder, name), moved);
    fs.writeFileSync(join(folder, name), "");
    expect(await textOf(net.connect(moved)).catch(() => "")).toBe("");
    await untilReached(directory);
  },
);

longTest("a socket whose mode was changed is replaced", async () => {
  const directory = await temporaryDirectory();
  const { folder } = await memberIn(directory);
  const path = join(folder, fs.readdirSync(folder).join());
  fs.chmodSync(path, fs.statSync(path).mode ^ 0o020);
  await untilReached(directory);
  expect(fs.existsSync(path)).toBe(false);
});

test.for([0o770, 0o700])(
  "a member replaces the folder that another user has left with the mode %d",
  async (mode) => {
    needs("POSIX files");
    const directory = await temporaryDirectory();
    const folder = join(directory, ".sockets");
    fs.mkdirSync(folder);
    fs.chmodSync(folder, mode);
    if (mode === 0o770) fs.writeFileSync(join(folder, "000000000-1-ab-00000000"), "");
    keepInode(folder);
    const owners = pretendToBeRoot();
    owners.set(folder, 1001);
    await memberIn(directory);
    expect([owners.of(folder), fs.statSync(folder).mode & 0o777]).toEqual([0, 0o700]);
    await untilReached(directory);
  },
);

longTest("a member warns while another user holds its folder, and then listens again", async () => {
  const directory = await temporaryDirectory();
  const { folder, warnings } = await memberIn(directory);
  keepInode(folder);
  fs.writeFileSync(join(folder, "notes"), "");
  pretendToBeRoot().set(folder, 1001);
  await until("it warns", () => warnings.length > 0);
  fs.rmSync(folder, { recursive: true });
  await untilReached(directory);
  expect(warnings.map(String)).toEqual([
    expect.stringMatching(/scripts and commands cannot reach .*this user alone/),
  ]);
});

test("a script passes over the socket of another user in a folder that is private again", async () => {
  const directory = await temporaryDirectory();
  const { folder } = await memberIn(directory);
  const planted = net.createServer((socket) => socket.end("planted"));
  await once(planted.listen(join(directory, "s")), "listening");
  onTestFinished(() => void planted.close());
  const oldest = join(folder, "000000000-1-ab-00000000");
  fs.renameSync(join(directory, "s"), oldest);
  const { lstat } = fs.promises;
  const owner = vi.spyOn(fs.promises, "lstat").mockImplementation(async (path) => {
    const found = await lstat(path);
    return Object.assign(found, { uid: found.uid + Number(path === oldest) });
  });
  onTestFinished(() => owner.mockRestore());
  expect(await textOf((await connectInDirectory(directory)).socket)).toBe("hello");
});
