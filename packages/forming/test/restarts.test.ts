import { at, RaftError } from "@quorate/core";
import { describe, expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { decodeClaim, encodeClaim, filesIn } from "../src/backup/layout.ts";
import { watchFileName } from "../src/backup/watch-file.ts";
import { group, lossWaitMs } from "./arbitrated.ts";
import { saved } from "./backed-up.ts";
import { kindsOf, type Process } from "./world.ts";

/** An instance first reads the target after 2 s. One and a half periods of renewal are 3 s. */
const [scanMs, againMs] = [2000, 3000];

/** All voters are dead. A newcomer has watched their claim for `ms`, but may not take it alone. */
async function watched(ms = lossWaitMs + 1000) {
  const { world, target, add, wayOf, all, leader } = await group();
  await saved(world, target, leader);
  for (const { pid } of all) world.kill(pid);
  const first = add();
  await world.run(scanMs + ms);
  const { address, disk } = first;
  const restart = (more: Parameters<typeof add>[0] = {}): Process =>
    add({ address, disk: world.kill(first.pid).main, expect: 1, ...more });
  /** Returns for how long `one`, which has just started, watches until it has restored the backup. */
  const waitOf = async (one: Process): Promise<number> => {
    const beganAt = world.clock.now();
    await world.until(() => kindsOf(one).includes("founded"), 100);
    return world.clock.now() - beganAt - scanMs;
  };
  return { world, target, add, wayOf, first, address, disk, restart, waitOf };
}

describe("the wait for a claim, across restarts", () => {
  longTest("a survivor continues although none of its processes lasts for the wait", async () => {
    const { world, add, leader, second, third } = await group();
    for (const { pid } of [leader, second]) world.kill(pid);
    let one = third;
    const live = async (ms: number): Promise<void> => {
      one = add({ address: one.address, disk: world.kill(one.pid).main });
      await world.run(ms);
    };
    // The claim lapses, but each process must itself have confirmed no leader for 9 s.
    for (let count = 0; count < 3; count++) {
      await live(8500);
      expect(kindsOf(one)).toEqual([]);
    }
    await live(10_500);
    expect(one.events[0]).toMatchObject({ kind: "continued", isProven: true });
    expect(await world.read(one)).toBe("a");
  });

  test("an instance without a log only gives the group time to renew", async () => {
    const { world, restart, waitOf } = await watched();
    const next = restart();
    const waitMs = await waitOf(next);
    expect(waitMs).toBeGreaterThanOrEqual(againMs);
    expect(waitMs).toBeLessThan(againMs + 2000);
    await world.run(2000);
    expect(await world.read(next)).toBe("a");
    expect(await next.disk.list()).not.toContain(watchFileName);
  });

  longTest("a stop during a call of the target loses nothing, and a gap adds nothing", async () => {
    const { world, add, wayOf, first, address, disk, waitOf } = await watched(5500);
    wayOf(first).before = () => new Promise(() => {});
    await world.run(1500);
    await world.leave([first]);
    await world.run(60_000, 1000);
    const waitMs = await waitOf(add({ address, disk, expect: 1 }));
    expect(waitMs).toBeGreaterThanOrEqual(lossWaitMs - 5500);
    expect(waitMs).toBeLessThan(lossWaitMs - 3000);
  });

  longTest("it begins anew if the target has failed", async () => {
    const { world, wayOf, first, restart, waitOf } = await watched();
    wayOf(first).fail();
    await world.run(2000);
    expect(await waitOf(restart())).toBeGreaterThanOrEqual(lossWaitMs);
  });

  longTest("it begins anew if the target refuses a write after the restart", async () => {
    const { world, wayOf, restart, waitOf } = await watched();
    const next = restart();
    const repairAt = world.clock.now() + scanMs + 1500;
    wayOf(next).before = (method) => {
      if (method === "create" && world.clock.now() < repairAt) throw new Error("read only");
    };
    expect(await waitOf(next)).toBeGreaterThanOrEqual(lossWaitMs);
  });

  longTest("it begins anew with another setting for the target", async () => {
    const { restart, waitOf } = await watched();
    expect(await waitOf(restart({ backupSetting: "copy" }))).toBeGreaterThanOrEqual(lossWaitMs);
  });

  longTest("it begins anew for another claim with the same origin and number", async () => {
    const { target, restart, waitOf } = await watched();
    target.change(at(filesIn(await target.list()).claims, 0).name, (bytes) => {
      const claim = decodeClaim(bytes);
      return encodeClaim({ ...claim, index: claim.index + 1 });
    });
    expect(await waitOf(restart())).toBeGreaterThanOrEqual(lossWaitMs);
  });

  longTest("it begins anew if a digit in the file has changed", async () => {
    const { disk, restart, waitOf } = await watched(2500);
    const file = await disk.open(watchFileName);
    await file.write(5, [Uint8Array.of(0x31)]);
    await file.close();
    expect(await waitOf(restart())).toBeGreaterThanOrEqual(lossWaitMs);
  });

  longTest("an instance does without a file that it can neither read nor write", async () => {
    const { restart, waitOf } = await watched();
    const next = restart();
    for (const method of ["open", "create"] as const) {
      const usual = next.disk[method].bind(next.disk);
      next.disk[method] = (name) =>
        name === watchFileName
          ? Promise.reject(new RaftError("storage_failed", "no"))
          : usual(name);
    }
    expect(await waitOf(next)).toBeGreaterThanOrEqual(lossWaitMs);
  });
});
