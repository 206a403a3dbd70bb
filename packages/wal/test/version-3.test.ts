// @module-tag long
import { readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { longTest, sized } from "../../../scripts/suite/effort.ts";
import { MemoryDisk } from "../src/testing.ts";
import { coin, Harness, segmentNames, type Step } from "./harness.ts";
import { flipped, repair } from "./repairing.ts";

/** Holds the files that 0.2.0 made of `steps`. */
const released = new URL("version-3/", import.meta.url);
const steps = [[0], [40, 300], [400], [90, 0, 1500], [30], [600]].map((append): Step => {
  return { append, term: 1 };
});

/** A closed log of version 3. Whoever opens it next is free to go on in version 4. */
async function oldLog(): Promise<Harness> {
  const log = new Harness(new MemoryDisk());
  log.keepsVersion3 = true;
  await log.open();
  await log.run(steps);
  await log.close();
  log.keepsVersion3 = false;
  return log;
}

async function versionsOf({ disk }: Harness): Promise<string> {
  return (await segmentNames(disk)).map((name) => disk.readFile(name)[8]).join("");
}

test("a log that keeps version 3 has the very bytes that 0.2.0 writes", async () => {
  const { disk } = await oldLog();
  const names = await segmentNames(disk);
  expect(names).toEqual(readdirSync(released).toSorted());
  for (const name of names) {
    expect(readFileSync(new URL(name, released)).equals(disk.readFile(name)), name).toBe(true);
  }
});

test("a log of version 3 goes on in version 4, and never goes back", async () => {
  const log = await oldLog();
  await log.open();
  await log.run([{ append: [700] }, { append: [700] }]);
  log.keepsVersion3 = true;
  await log.run([{ append: [700] }]);
  await log.close();
  expect(await versionsOf(log)).toMatch(/^3+444$/);
  await log.survive();
});

test("a log survives a power failure at any operation of its way from version 3 to 4", async () => {
  const old = await oldLog();
  for (let number = 1; ; number++) {
    const log = old.fork(old.disk.afterKill());
    log.disk.intercept = (operation) => (operation.number === number ? "kill-after" : undefined);
    try {
      await log.open();
      await log.run([{ append: [20] }, { append: [850] }, { append: [850] }]);
    } catch (error) {
      if (!log.disk.isDead) throw error;
    }
    for (let seed = 0; seed < sized(2, 8); seed++) {
      await log.fork(log.disk.afterPowerLoss(coin(seed))).survive();
    }
    if (!log.disk.isDead) break;
  }
});

longTest(
  "damage to a segment of version 3 is repaired in that version, its header too",
  async () => {
    const old = await oldLog();
    const versions = await versionsOf(old);
    const counts = { held: 0, repaired: 0, refused: 0 };
    for (const name of await segmentNames(old.disk)) {
      const bytes = old.disk.readFile(name);
      for (let bit = 64; bit < 8 * bytes.length; bit += sized(2203, 211, 1)) {
        const log = old.fork(old.disk.afterKill());
        log.disk.writeFile(name, flipped(bytes, bit));
        const outcome = await repair(log);
        counts[outcome]++;
        expect(outcome !== "refused" || bit >= 8 * 1024).toBe(true);
        if (outcome === "refused") continue;
        expect(await versionsOf(log)).toBe(versions);
        await log.survive();
      }
    }
    expect(counts.refused).toBeLessThan(counts.repaired / 10);
  },
);
