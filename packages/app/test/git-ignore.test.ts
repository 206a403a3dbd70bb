import { mkdir, readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { claimDirectory, openNodeDisk } from "@quorate/node";
import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { isEmptyDirectory } from "../../node/src/disk/new-directory.ts";
import { SecretFiles } from "../../node/test/secret-files.ts";
import { openStore } from "../src/open-store.ts";

const kinds = [
  ["a group of one", {}],
  ["a local group", { discover: "local", thread: false, onError: () => {} }],
] as const;

test.for(kinds)("git passes over the new directory of %s", async ([, options]) => {
  const dataDir = (await SecretFiles.create()).path("data");
  await (await openStore({ ...options, dataDir })).close();
  expect(await readFile(join(dataDir, ".gitignore"), "utf8")).toMatch(/^\*$/m);
});

test("git passes over a local directory that a deleted one has left its state in", async () => {
  const dataDir = (await SecretFiles.create()).path("data");
  await mkdir(join(dataDir, "1.rescued-20270109T200021Z-e1925216"), { recursive: true });
  await (await openStore({ ...kinds[1][1], dataDir })).close();
  expect(await readdir(dataDir)).toContain(".gitignore");
  expect(await readdir(join(dataDir, "1"))).toContain(".gitignore");
});

test("git passes over the directory of a disk once a replica takes it", async () => {
  const dataDir = (await SecretFiles.create()).path("data");
  await (await (await openNodeDisk(dataDir)).lockForReplica()).release();
  expect(await readdir(dataDir)).toContain(".gitignore");
});

longTest.for(kinds)("%s hides no file of the user's from git", async ([, options]) => {
  const files = await SecretFiles.create();
  const dataDir = files.path("data");
  await mkdir(dataDir);
  await files.write("data/notes.md", "");
  await (await openStore({ ...options, dataDir })).close();
  expect(await readdir(dataDir)).not.toContain(".gitignore");
});

test("a directory that never had a log is still empty enough for a restore", async () => {
  const dataDir = (await SecretFiles.create()).path("data");
  await (await claimDirectory(dataDir, undefined)).release();
  await mkdir(join(dataDir, ".sockets"));
  expect(await readdir(dataDir)).toContain(".gitignore");
  expect(await isEmptyDirectory(dataDir)).toBe(true);
});
