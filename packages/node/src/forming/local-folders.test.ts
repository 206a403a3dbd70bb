import { join } from "node:path";
import { confStateOf, newEntry, none, snapshotAtStart } from "@quorate/core";
import { emptyMemberTable, writeLog } from "@quorate/runtime";
import { crc32c, encodeMembers } from "@quorate/wire";
import { expect, test } from "vitest";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";
import { openNodeDisk } from "../disk/disk.ts";
import { keepBestLog } from "./local-folders.ts";

/** The log of the node `id`, with entries up to `last`. It may once have reached to `doubted`. */
interface Given {
  readonly id: number;
  readonly last?: number;
  readonly doubted?: number;
  readonly origin?: number;
}

/** Writes a folder for each of `logs`, and returns what `keepBestLog` doubts about them. */
async function doubtAbout(
  logs: readonly Given[],
  voters = [1, 2, 3],
  votersOutgoing: number[] = [],
): Promise<string | undefined> {
  const root = testProcesses().directory();
  const snapshot = snapshotAtStart({ ...confStateOf(voters), votersOutgoing });
  const paths: string[] = [];
  for (const { id, last = 2, doubted, origin = 1 } of logs) {
    const path = join(root, `${paths.length + 1}`);
    paths.push(path);
    const disk = await openNodeDisk(path);
    const table = {
      ...emptyMemberTable,
      origin: { id: new Uint8Array(16).fill(origin), founders: [] },
    };
    const metadata = {
      snapshot,
      members: encodeMembers(table),
      id: new Uint8Array(16),
      external: false,
    };
    const entries = Array.from({ length: last }, (_, at) =>
      newEntry({ term: 1, index: at + 1 }, "command", Uint8Array.of(1)),
    );
    const tail = { entries, hardState: { term: 1, vote: none, commitIndex: last } };
    const incarnation = new Uint8Array(16).fill(id);
    const options = {
      identity: { clusterId: "default", nodeId: id },
      incarnation,
      segmentBytes: 65_536,
    };
    await writeLog(disk, options, { metadata, content: [], tail });
    if (doubted === undefined) continue;
    await (await disk.create(`doubted-1-${doubted}-${crc32c(incarnation)}`)).close();
  }
  const choice = await keepBestLog(paths);
  expect(choice).toBeDefined();
  return choice?.doubt;
}

test("only the logs of a majority of the voters prove that nothing is lost", async () => {
  expect(await doubtAbout([{ id: 1 }, { id: 3, last: 5 }])).toBeUndefined();
  expect(await doubtAbout([{ id: 1 }])).toMatch(/only 1 of the 3 voters/);
  // Neither a learner nor a clone of a folder is another voter.
  expect(await doubtAbout([{ id: 1 }, { id: 1 }, { id: 4 }])).toMatch(/only 1 of the 3 voters/);
  expect(await doubtAbout([{ id: 4 }], [])).toMatch(/does not say who the voters were/);
});

test("a joint configuration needs a majority of both halves", async () => {
  const voters = [1, 2, 4];
  const outgoing = [1, 2, 3];
  expect(await doubtAbout([{ id: 1 }, { id: 2 }], voters, outgoing)).toBeUndefined();
  expect(await doubtAbout([{ id: 1 }, { id: 3 }], voters, outgoing)).toMatch(/only 2 of the 4/);
  expect(await doubtAbout([{ id: 1 }, { id: 4 }], voters, outgoing)).toMatch(/only 2 of the 4/);
});

test("a doubted log counts only if the best reaches as far, or if no voter is missing", async () => {
  const torn = { id: 1, doubted: 4 };
  expect(await doubtAbout([torn, { id: 2, last: 3 }])).toMatch(/only 1 of the 3 voters/);
  expect(await doubtAbout([torn, { id: 2, last: 4 }])).toBeUndefined();
  expect(await doubtAbout([torn, { ...torn, id: 2 }, { ...torn, id: 3 }])).toBeUndefined();
});

test("the entries of another group are a loss, and its logs prove nothing", async () => {
  expect(await doubtAbout([{ id: 1 }, { id: 2 }, { id: 3, origin: 2 }])).toMatch(/another group/);
  expect(await doubtAbout([{ id: 1 }, { id: 2, origin: 2, last: 0 }])).toMatch(/only 1 of the 3/);
});
