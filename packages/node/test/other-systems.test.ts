// The branches for macOS and Windows, as far as another system can take them.
import { existsSync } from "node:fs";
import fs, { mkdir } from "node:fs/promises";
import { dirname } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { needs } from "../../../scripts/suite/needs.ts";
import { findHolder, lockDirectory } from "../src/disk/directory-lock.ts";
import { connectInDirectory, listenInDirectory } from "../src/disk/member-sockets.ts";
import { openShortPath } from "../src/disk/socket-paths.ts";
import { processTable } from "../src/system/process-table.ts";
import { shellWord } from "../src/system/shell-word.ts";
import { startProgram, temporaryDirectory } from "./processes.ts";

function pretendToBe(value: NodeJS.Platform): void {
  const { platform } = process;
  onTestFinished(() => void Object.defineProperty(process, "platform", { value: platform }));
  Object.defineProperty(process, "platform", { value });
}

test("on macOS, a directory with a long relative path has its lock and its socket", async () => {
  needs("POSIX files");
  const [before, directory] = [process.cwd(), "d".repeat(120)];
  process.chdir(await temporaryDirectory());
  onTestFinished(() => process.chdir(before));
  pretendToBe("darwin");
  await mkdir(directory);
  const lock = await lockDirectory(directory);
  onTestFinished(() => lock.release());
  expect(await findHolder(directory)).toEqual({ pid: process.pid });
  onTestFinished(await listenInDirectory(directory, "ab", (socket) => socket.destroy()));
  const { socket, label } = await connectInDirectory(directory);
  socket.destroy();
  expect(label).toBe("ab");
});

test("on macOS, a sandbox that forbids links is left without a temporary folder", async () => {
  needs("POSIX files");
  pretendToBe("darwin");
  using symlink = vi.spyOn(fs, "symlink").mockRejectedValue(new Error("links are forbidden"));
  await expect(openShortPath("/long".repeat(30), 36)).rejects.toThrow("links are forbidden");
  const folders = symlink.mock.calls.map(([, link]) => dirname(String(link)));
  expect(folders.map((folder) => existsSync(folder))).toEqual([false]);
});

test("on macOS, a process has ended once its id is unused", async () => {
  const child = startProgram("--version");
  await child.exited;
  pretendToBe("darwin");
  const table = processTable();
  expect([process.pid, child.pid].map((pid) => table?.hasEnded(pid, 0))).toEqual([false, true]);
});

test.for([
  ["darwin", "1=a:1,2=b:1", "1=a:1,2=b:1"],
  ["darwin", "Ann's data", String.raw`'Ann'\''s data'`],
  ["win32", "--data-dir", "--data-dir"],
  ["win32", "1=a:1,2=b:1", '"1=a:1,2=b:1"'],
  ["win32", String.raw`C:\Ann's data`, String.raw`"C:\Ann's data"`],
] as const)("a hint for %s writes %s as %s", ([system, word, written]) => {
  pretendToBe(system);
  expect(shellWord(word)).toBe(written);
});
