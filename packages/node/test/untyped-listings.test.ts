import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { DirectoryTarget } from "../src/backup/directory.ts";
import { openHostDisks } from "../src/host/disks.ts";
import { numberedFoldersIn } from "../src/disk/data-directory.ts";
import { NodeDisk } from "../src/disk/disk.ts";

/**
 * Returns a directory on a file system without types in its listings, from which the file `7` has always
 * just vanished. Node.js then fails every listing with types, with the error of its `lstat`.
 */
function withVanishingFile(): string {
  const directory = testProcesses().directory();
  const { readdirSync } = fs;
  const list = async (path: unknown, options?: { withFileTypes?: boolean }): Promise<never> => {
    if (options?.withFileTypes === true) fs.lstatSync(join(String(path), "7"));
    return ["7", ...readdirSync(String(path))] as never;
  };
  const spies = [
    vi.spyOn(fs.promises, "readdir").mockImplementation(list),
    vi
      .spyOn(fs, "readdir")
      .mockImplementation(
        ((path: string, options: object, done: (error: unknown, names?: string[]) => void) =>
          void list(path, options).then((names) => done(null, names), done)) as never,
      ),
  ];
  syncBuiltinESMExports();
  onTestFinished(() => {
    for (const spy of spies) spy.mockRestore();
    syncBuiltinESMExports();
  });
  fs.writeFileSync(join(directory, "a.snap"), "content");
  fs.mkdirSync(join(directory, "2"));
  fs.mkdirSync(join(directory, "host-logs", "catalog"), { recursive: true });
  return directory;
}

test("a file that vanishes during a listing is not taken for a lost data directory", async () => {
  expect(await new NodeDisk(withVanishingFile()).list()).toEqual(["a.snap"]);
});

test("a file that vanishes during a listing is not taken for a lost backup directory", async () => {
  const target = new DirectoryTarget(withVanishingFile());
  expect(await target.list()).toEqual([{ name: "a.snap", bytes: 7 }]);
});

test("a file that vanishes during a listing hides no folder of a member", async () => {
  const root = withVanishingFile();
  expect(await numberedFoldersIn(root)).toEqual([join(root, "2")]);
});

test("a file that vanishes during a listing does not keep a host from starting", async () => {
  const disks = await openHostDisks(withVanishingFile(), 1024);
  expect(await disks.list()).toEqual(["catalog"]);
});
