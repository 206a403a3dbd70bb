import { isDiskFull } from "@quorate/core";
import { expect, test } from "vitest";
import { type DiskFault, MemoryDisk } from "../src/testing.ts";
import { coin, Harness, keepsAll, losesAll, segmentNames, type Step } from "./harness.ts";

const long: Step = { append: [70_000, 70_000], isCommitted: true };
const short: Step = { append: [100], isCommitted: true };

async function newLog(segmentBytes: number | "growing" = "growing"): Promise<Harness> {
  const log = new Harness(new MemoryDisk(), segmentBytes);
  await log.open();
  await log.run([{ append: [10], term: 1 }]);
  return log;
}

/** The files of segments that are written to during `steps`, once for each write. */
async function writesOf(log: Harness, steps: readonly Step[]): Promise<readonly string[]> {
  const names: string[] = [];
  log.disk.intercept = ({ kind, name }) => {
    if (kind === "write" && name.includes(".wal")) names.push(name.replace(/^0+/, ""));
    return undefined;
  };
  await log.run(steps);
  await log.wal.prepare();
  return names;
}

test("a log that catches up writes a segment and its first batch at once, and fills none ahead", async () => {
  const log = await newLog();
  const longer: Step = { append: [400_000], isCommitted: true };
  const files = (await writesOf(log, [long, short, longer])).map((name) => name.split(".")[0]);
  expect(files).toEqual(["2", "2", "3"]);
  await log.fork(log.disk.afterPowerLoss(losesAll)).survive();
});

test.each<[string, Step[]]>([
  ["an entry that is not committed", [{ append: [100] }]],
  ["eight short batches", Array.from({ length: 8 }, () => short)],
])("the next segment is filled ahead again after %s", async (_, steps) => {
  const log = await newLog();
  await writesOf(log, [long, long, ...steps.slice(1)]);
  expect(await segmentNames(log.disk)).toHaveLength(2);
  await writesOf(log, steps.slice(0, 1));
  expect(await segmentNames(log.disk)).toHaveLength(3);
});

test("segments whose length was asked for have it also in a log that catches up", async () => {
  const log = await newLog(200_192);
  await log.run([long, long]);
  const lengths = (await segmentNames(log.disk)).map((name) => log.disk.readFile(name).length);
  expect(new Set(lengths)).toEqual(new Set([200_192]));
});

test.each<DiskFault>(["kill-after", "fail", "full"])(
  "a segment that is created with its batch survives any operation (%s)",
  async (fault) => {
    for (let number = 1; ; number++) {
      const log = await newLog();
      const target = log.disk.operationCount + number;
      log.disk.intercept = (operation) => (operation.number === target ? fault : undefined);
      await log.run([long]).catch(async (error: unknown) => {
        if (isDiskFull(error)) await log.run([long]);
        else expect(error).toMatchObject({ code: "storage_failed" });
      });
      for (const survives of [losesAll, keepsAll, coin(number)]) {
        await log.fork(log.disk.afterPowerLoss(survives)).survive();
      }
      if (log.disk.operationCount < target) break;
    }
  },
);
