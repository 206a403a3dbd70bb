// @module-tag long
import { readdir, readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { expect, test } from "vitest";
import { sized } from "../../../../scripts/suite/effort.ts";
import { needs } from "../../../../scripts/suite/needs.ts";
import { until } from "../../../node/test/until.ts";
import { WitnessedGroup } from "./witnessed-group.ts";

const mebi = 1024 * 1024;
const totalBytes = sized(640 * mebi, 640 * mebi, 10e9);

/**
 * A witness keeps the writes of the last seconds, so its disk is bounded only for a given rate. Entries stay in
 * memory until they are committed, so larger bursts also take more memory.
 */
const round = { commandCount: 8, commandBytes: mebi, msMin: 200 };

/** The witness takes 185 MB of resident memory, and the limit is 8 % above that. */
const memoryBytesLimit = 200e6;

async function bytesIn(directory: string): Promise<number> {
  const sizes = (await readdir(directory)).map((name) =>
    stat(join(directory, name)).then(
      ({ size }) => size,
      // The witness has removed the file meanwhile.
      () => 0,
    ),
  );
  return (await Promise.all(sizes)).reduce((sum, size) => sum + size, 0);
}

async function residentBytesMaxOf(pid: number): Promise<number> {
  const status = await readFile(`/proc/${pid}/status`, "utf8");
  return Number(/^VmHWM:\s*(\d+) kB$/m.exec(status)?.[1]) * 1024;
}

test(`a witness follows ${totalBytes} bytes of writes with little memory and disk`, async () => {
  needs("Linux");
  const group = await WitnessedGroup.prepare({ keepsNothing: true });
  await group.startAll();
  let diskBytesMax = 0;
  for (let bytes = 0; bytes < totalBytes; bytes += round.commandCount * round.commandBytes) {
    const pause = delay(round.msMin);
    const leader = await group.leader();
    const indexes = await Promise.all(
      Array.from({ length: round.commandCount }, () =>
        group.insist(leader, "pour", round.commandBytes),
      ),
    );
    // A witness that fell behind would be sent a snapshot, and a member that did would make its log grow.
    await until("all voters have the writes", async () => {
      const { progress } = await group.call(await group.leader(), "status");
      return (
        progress.length === 2 && progress.every((peer) => peer.matchIndex >= Math.max(...indexes))
      );
    });
    diskBytesMax = Math.max(diskBytesMax, await bytesIn(group.dataDirOf(3)));
    await pause;
  }
  const memoryBytesMax = await residentBytesMaxOf(group.processOf(3).pid);
  expect(memoryBytesMax).toBeLessThan(memoryBytesLimit);
  expect(diskBytesMax).toBeLessThan(400 * mebi);
});
