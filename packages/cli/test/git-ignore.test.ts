// Folders for backups are hidden from git, as data directories are.
import { existsSync } from "node:fs";
import { mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { backUpGroup, backUpReplica, restoreGroup } from "@quorate/node";
import { expect, test } from "vitest";
import { patiently, startOwn } from "../../app/test/own-replicas.ts";
import { DirectoryTarget } from "../../node/src/backup/directory.ts";
import { temporaryDirectory } from "../../node/test/processes.ts";
import { startOwnHost } from "./hosts.ts";
import { runHere } from "./run-here.ts";

async function startWithGroup(): ReturnType<typeof startOwnHost> {
  const run = await startOwnHost();
  await run.write("acme", "hello");
  return run;
}

async function* oneByte(): AsyncGenerator<Uint8Array> {
  yield Uint8Array.of(1);
}

/** Each saves `acme.qsnap` in a folder. These also create the folder. */
const makers = {
  async backUpReplica(folder: string) {
    await backUpReplica((await startOwn()).replica, join(folder, "acme.qsnap"), patiently);
  },
  async backUpGroup(folder: string) {
    await backUpGroup((await startWithGroup()).host, "acme", `${folder}/`);
  },
  async "snapshot save --group"(folder: string) {
    const { quorate } = await startWithGroup();
    await quorate("snapshot", "save", join(folder, "acme.qsnap"), "--group", "acme");
  },
  async "snapshot save --all"(folder: string) {
    await (await startWithGroup()).quorate("snapshot", "save", folder, "--all");
  },
};
const savers = {
  ...makers,
  async "snapshot save"(folder: string) {
    const { endpoint } = await startOwn();
    await runHere(["snapshot", "save", join(folder, "acme.qsnap"), "--endpoints", endpoint]);
  },
  async "a backup target"(folder: string) {
    await new DirectoryTarget(folder).create("acme.qsnap", oneByte(), 1);
  },
};

async function expectHidden(folder: string): Promise<void> {
  expect((await readdir(folder)).toSorted()).toEqual([".gitignore", "acme.qsnap"]);
  expect(await readFile(join(folder, ".gitignore"), "utf8")).toMatch(/^\*$/m);
}

test.for(Object.entries(makers))("%s hides the folder that it makes", async ([, save]) => {
  const project = await temporaryDirectory();
  await save(join(project, "backups"));
  await expectHidden(join(project, "backups"));
  expect(await readdir(project)).toEqual(["backups"]);
});

test.for(Object.entries(savers))("%s hides an empty folder, and no other", async ([, save]) => {
  const [empty, used] = [await temporaryDirectory(), await temporaryDirectory()];
  await writeFile(join(used, "notes.md"), "");
  for (const folder of [empty, used]) await save(folder);
  await expectHidden(empty);
  expect((await readdir(used)).toSorted()).toEqual(["acme.qsnap", "notes.md"]);
});

test("a hidden folder restores", async () => {
  const folder = await temporaryDirectory();
  await makers.backUpGroup(folder);
  const [first, second] = [await startOwnHost(), await startOwnHost()];
  await restoreGroup(first.host, folder);
  const { stdout } = await second.quorate("snapshot", "restore", folder, "--all");
  expect(stdout).toContain("1 restored, 0 existed, 0 failed");
  for (const { read } of [first, second]) expect(await read("acme")).toEqual(["hello"]);
});

test("a backup target that appears late is hidden, and lists only its backups", async () => {
  const folder = join(await temporaryDirectory(), "target");
  const target = new DirectoryTarget(folder);
  await expect(target.create("acme.qsnap", oneByte(), 1)).rejects.toThrow("Create the directory");
  expect(existsSync(folder)).toBe(false);
  await mkdir(folder);
  await target.create("acme.qsnap", oneByte(), 1);
  await expectHidden(folder);
  expect(await target.list()).toEqual([{ name: "acme.qsnap", bytes: 1 }]);
});
