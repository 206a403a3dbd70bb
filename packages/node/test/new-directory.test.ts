import { mkdir, readdir } from "node:fs/promises";
import { join } from "node:path";
import { newEntry } from "@quorate/core";
import { expect, test } from "vitest";
import { inspectDataDir } from "../src/recovery/inspect-data-dir.ts";
import { recoverReplica } from "../src/recovery/recover-replica.ts";
import { temporaryDirectory } from "./processes.ts";
import { leaveDirectory } from "./survivors.ts";

test("the root of a volume is taken, also after an attempt that was killed", async () => {
  const directory = await temporaryDirectory();
  const from = await leaveDirectory(join(directory, "1"), {
    ...{ id: 1, entries: [newEntry({ term: 1, index: 1 }, "no-op")] },
    hardState: { term: 1, vote: 1, commitIndex: 1 },
  });
  const into = join(directory, "volume");
  await mkdir(join(into, "lost+found"), { recursive: true });
  await leaveDirectory(join(into, ".making-0123abcd"), {
    ...{ id: 1, entries: [], hardState: { term: 0, vote: 0, commitIndex: 0 } },
  });
  await recoverReplica({ dataDirs: [from], into });
  expect((await inspectDataDir(into)).log).toMatchObject({ last: { index: 1 }, damages: [] });
  expect((await readdir(into)).filter((name) => !/\.(wal|qsnap)$|^closed-/.test(name))).toEqual([
    ".gitignore",
    "lineage.jsonl",
    "lost+found",
  ]);
  await expect(recoverReplica({ dataDirs: [from], into })).rejects.toThrow(
    "is not empty: it contains",
  );
});
