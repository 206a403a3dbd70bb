// @module-tag long
// Checkpoints, free pages and caches.
import { readFileSync, statSync } from "node:fs";
import { NodeDisk, storageError } from "@quorate/node";
import { expect, onTestFinished, test, vi } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { until } from "../../../node/test/until.ts";
import { threads } from "../../src/sqlite/threads.ts";
import { addRows, openFiles } from "./open-files.ts";

const sizeOf = (path: string): number => statSync(path).size;
const failing = (errcode?: number) => Object.assign(new Error("it has failed"), { errcode });

longTest("space returns after a delete, although no command follows", async () => {
  const { commit, path, files, hex } = await openFiles(addRows(20_000));
  const pinned = await files.pin();
  commit("INSERT INTO rows VALUES ('forgotten'); DELETE FROM rows WHERE rowid > 10");
  const digest = await hex();
  await pinned.release();
  await until("the files are small", () => sizeOf(path) + sizeOf(`${path}-wal`) < 100_000);
  expect([await hex(), readFileSync(path).includes("forgotten")]).toEqual([digest, false]);
});

longTest(
  "a checkpoint that has not begun is repeated, and one that has failed stops all",
  async () => {
    const run = vi.spyOn(threads.checkpoints, "run");
    onTestFinished(() => run.mockRestore());
    run.mockRejectedValueOnce(failing()).mockRejectedValueOnce(failing(14));
    const { path, files } = await openFiles(addRows(20_000));
    await until("the pages are in the file", () => sizeOf(path) > 20e6);
    await files.sync();
    run.mockRejectedValueOnce(failing(1034));
    const failed = await openFiles(addRows(20_000));
    await expect(failed.files.sync()).rejects.toThrow("may have lost writes");
  },
);

test("a sync that has not begun may be repeated, and one that has failed may not", async () => {
  const { files } = await openFiles(addRows(1));
  const sync = vi.spyOn(NodeDisk.prototype, "syncDirectory");
  onTestFinished(() => sync.mockRestore());
  const failWith = (code: string) =>
    sync.mockRejectedValueOnce(storageError("sync", Object.assign(new Error(code), { code })));
  failWith("EMFILE");
  await expect(files.sync()).rejects.toThrow("Raise the limit on open files");
  await files.sync();
  failWith("EIO");
  for (const _ of [1, 2]) await expect(files.sync()).rejects.toThrow("may have lost writes");
});

test("only the databases that were used last keep their caches, and all report no more", async () => {
  const first = await openFiles(addRows(1));
  const exec = vi.spyOn(first.files.connection.database, "exec");
  const all = [first];
  while (all.length < 16) all.push(await openFiles());
  expect(exec).not.toHaveBeenCalled();
  while (all.length < 20) all.push(await openFiles());
  expect(exec.mock.calls).toEqual([["PRAGMA shrink_memory"]]);
  const reported = all.map(({ files }) => files.memoryBytes);
  expect(reported.filter((bytes) => bytes > 2e6)).toHaveLength(16);
  expect(Math.min(...reported)).toBeGreaterThan(0);
});
