import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { reloadFiles, WatchedFiles } from "../src/system/watched-files.ts";
import { temporaryDirectory } from "./processes.ts";
import { until } from "./until.ts";

beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] }));
afterEach(() => void vi.useRealTimers());

/** Lets the files be checked once. */
async function look(): Promise<void> {
  vi.runOnlyPendingTimers();
  await until("the check is over", () => vi.getTimerCount() === 1);
}

test("files that are caught half written, or missing, are read again before they count", async () => {
  const path = join(await temporaryDirectory(), "file");
  await writeFile(path, "old");
  const told: string[] = [];
  const files = new WatchedFiles({
    paths: [path],
    parse: ([content]) => String(content),
    onChange: (value) => told.push(value),
    onFlaw: ({ code }) => told.push(code),
  });
  files.start();
  await writeFile(path, "ne");
  await look();
  await rm(path);
  await look();
  await writeFile(path, "new");
  await look();
  expect([files.value, told]).toEqual(["old", []]);
  await look();
  expect([files.value, told]).toEqual(["new", ["new"]]);
  await rm(path);
  for (let count = 0; count < 3; count++) await look();
  expect([files.value, told]).toEqual(["new", ["new", "invalid_options"]]);
  files.close();
});

test("reloadFiles reads files at once, and reports what is wrong with them each time", async () => {
  const path = join(await temporaryDirectory(), "file");
  await writeFile(path, "old");
  const told: string[] = [];
  const files = new WatchedFiles({
    paths: [path],
    parse: ([content]) => String(content),
    onChange: (value) => told.push(value),
    onFlaw: ({ code }) => told.push(code),
  });
  files.start();
  await writeFile(path, "new");
  await reloadFiles();
  await reloadFiles();
  await rm(path);
  await reloadFiles();
  await reloadFiles();
  expect([files.value, told]).toEqual(["new", ["new", "invalid_options", "invalid_options"]]);
  files.close();
  await reloadFiles();
  expect(told).toHaveLength(3);
});
