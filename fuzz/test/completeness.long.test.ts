import { Session } from "node:inspector/promises";
import { readdir, readFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { tryDecoders } from "../src/decoders.ts";

const root = fileURLToPath(new URL("../../", import.meta.url));

/** What is called as if it read bytes of others, and does not, or is tried elsewhere. */
const exempt: Readonly<Record<string, string>> = {
  "packages/node/src/platform/cron.ts parseCron": "reads only what its own program schedules",
  "packages/node/src/recovery/lineage.ts readLineage": "finds the file; `parseLineage` reads it",
  "packages/node/src/recovery/lineage.ts readText": "finds the file; `parseLineage` reads it",
  "packages/node/src/system/watched-files.ts readBounded": "finds files; `parseTokens` reads them",
  "packages/runtime/src/explain/node.ts readReason": "explains a status",
  "packages/forming/src/folder.ts readState": "finds the file; `decodeFolderState` reads it",
  "packages/forming/src/logs.ts readLogOwner": "asks `inspectLog`, which reads the files",
  "packages/forming/src/logs.ts readLogSummary": "asks `inspectLog`, which reads the files",
  "packages/node/src/forming/service-name.ts readResolverText": "finds a file of the system",
  "packages/runtime/src/options/read.ts readDemandOf": "checks options",
  "packages/runtime/src/sessions/records.ts readSessionRecords":
    "collects the records; `decodeSessionRecord` reads them",
  "packages/runtime/src/snapshots/snapshotter.ts readWhole":
    "only drains a `SnapshotReader`, which reads the file",
  "packages/host/src/backups/save.ts readBackup": "passes on a stream without reading it",
  "packages/node/src/host/restore-files.ts readBackupFolder":
    "finds files; `openSnapshot` reads them",
  "packages/node/src/host/restore-files.ts readHead": "finds the file; `openSnapshot` reads it",
  "packages/node/src/host/recover-groups.ts readCatalog":
    "finds the files; `inspectLog` and `decodeCatalog` read them",
  "packages/client/src/typed/fetch-transport.ts parseHandlerUrl": "checks options",
  "packages/wal/src/log/read.ts readEntries": "finds the batches; a `SegmentReader` reads them",
  "packages/server/src/http/request-body.ts readBody":
    "reads a stream; the live ports are attacked",
};

/** What only reads what its own user typed, or what it wrote for itself. */
const ownFolders = ["packages/cli/src/", "packages/sim/src/whole/apps/kv-app.ts"];

/** The functions that read, by their names: file and name. */
async function readers(): Promise<string[]> {
  const found: string[] = [];
  for (const file of await readdir(`${root}packages`, { recursive: true })) {
    const path = `packages/${file.replaceAll("\\", "/")}`;
    const isOwn = ownFolders.some((folder) => path.startsWith(folder));
    if (isOwn || !source.test(path) || path.endsWith(".test.ts")) continue;
    const text = await readFile(`${root}${path}`, "utf8");
    for (const [, name = ""] of text.matchAll(reader)) found.push(`${path} ${name}`);
  }
  return found;
}

const source = /^packages\/\w+\/src\/(?!testing\/).*\.ts$/;
const reader = /^(?:export )?(?:async )?function\*? ((?:decode|parse|read)[A-Z]\w*)/gm;

/** The functions that `work` calls, by file and name. */
async function calledBy(work: () => Promise<unknown>): Promise<Set<string>> {
  const session = new Session();
  session.connect();
  try {
    await session.post("Profiler.enable");
    await session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: false });
    await work();
    const { result } = await session.post("Profiler.takePreciseCoverage");
    return new Set(
      result.flatMap(({ url, functions }) => {
        const path = url.slice(url.indexOf(root) + root.length);
        return functions
          .filter(({ ranges }) => (ranges[0]?.count ?? 0) > 0)
          .map(({ functionName }) => `${path} ${functionName}`);
      }),
    );
  } finally {
    session.disconnect();
  }
}

test("all that decodes, parses or reads is tried, but for what reads nobody's bytes", async () => {
  const found = await readers();
  expect(found.length).toBeGreaterThan(100);
  const called = await calledBy(() => tryDecoders({ inputCount: 20_000 }, 3));
  const untried = found.filter((each) => !called.has(each));
  expect(untried.toSorted()).toEqual(Object.keys(exempt).toSorted());
});
