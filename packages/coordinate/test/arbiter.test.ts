import { at } from "@quorate/core";
import { innerOf } from "@quorate/runtime";
import { SeededRandom } from "@quorate/runtime/testing";
import { MemoryDisk } from "@quorate/wal/testing";
import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { MemoryTarget } from "../../forming/test/memory-target.ts";
import { type Stored, Stores } from "../../store/test/instances.ts";
import type { Store } from "../src/facade/store.ts";
import { storeOn } from "../src/facade/view.ts";
import type { Tenure } from "../src/locks/coordination.ts";
import { platformOf } from "./linked-stores.ts";

/** A claim then holds for 6 s. */
const quick = { backupIntervalMs: 2000, onLoss: "auto", lossWaitMs: 5000 } as const;
const lasting = { ttlMs: 3_600_000 };

function appOf(world: Stores, { pid, replica, store }: Stored): Store {
  const instance = replica && innerOf(replica).life;
  return storeOn({ ...platformOf(world.clock, new SeededRandom(pid)), instance }, store);
}

longTest(
  "a lead with a long TTL ends before its group is replaced, and resumes in the successor",
  async () => {
    const world = new Stores();
    const failing = new MemoryTarget();
    const survivor = world.open({ ...quick, backupTarget: new MemoryTarget(failing.files) });
    const holder = at(await world.ready(2, { ...quick, backupTarget: failing }), 0);
    const tenures: Tenure[] = [];
    const work = (tenure: Tenure): Promise<void> => {
      tenures.push(tenure);
      return new Promise((end) => tenure.signal.addEventListener("abort", () => end()));
    };
    void appOf(world, holder).lead("chief", work, lasting);
    await world.run(5000);

    failing.fail();
    world.split([survivor.address]);
    await world.until(() => survivor.events.some(({ kind }) => kind === "continued"), 100);
    expect(tenures.map(({ signal }) => signal.aborted)).toEqual([true]);
    failing.repair();
    world.split([]);
    await world.until(() => tenures.length > 1, 100);
    expect(at(tenures, 1).fence).toBeGreaterThan(at(tenures, 0).fence);
  },
);

/** Lets a group of one run a job and take locks after its disk was copied, and then kills it. */
async function withLostFuture() {
  const world = new Stores();
  const options = { ...quick, backupTarget: new MemoryTarget(), expect: 1, address: "only:7001" };
  const slots: number[] = [];
  const start = async (disk: MemoryDisk, work = (_: Pick<Tenure, "signal">): unknown => 0) => {
    const one = world.open({ ...options, disk });
    await world.done(one.instance.joined);
    const app = appOf(world, one);
    app.schedule(
      "1000",
      "job",
      (run) => {
        slots.push(run.slot);
        return work(run);
      },
      { ttlMs: 2000, lateMsMax: 60_000, catchUp: true },
    );
    return { ...one, app };
  };
  const { app, disk, pid } = await start(new MemoryDisk());
  await world.run(2500);
  const past = disk.afterKill();
  for (let count = 0; count < 50; count++) await world.done(app.put("lost", count));
  await world.run(3000);
  const { fence } = await world.done(app.lock("x"));
  world.kill(pid);
  return { world, target: options.backupTarget, start, past, slots, lostFence: fence };
}

test("a directory from the past repeats no fence and no slot", async () => {
  const { world, start, past, slots, lostFence } = await withLostFuture();
  const lostCount = slots.length;
  const { app } = await start(past);
  expect((await world.done(app.lock("x"))).fence).toBeGreaterThan(lostFence);
  await world.until(() => slots.length > lostCount, 100);
  expect(new Set(slots).size).toBe(slots.length);
});

longTest(
  "a store that has served from the past is bumped before anything that has waited",
  async () => {
    const { world, target, start, past, slots, lostFence } = await withLostFuture();
    target.fail();
    let endRun: (() => void) | undefined;
    const { app, store } = await start(
      past,
      () => endRun ?? new Promise<void>((end) => (endRun = end)),
    );
    const lock = await world.done(app.lock("x", lasting));
    const lease = await world.done(app.lease(lasting));
    await world.until(() => endRun !== undefined, 100);
    expect(lock.fence).toBeLessThan(lostFence);

    target.repair();
    await world.until(() => lock.signal.aborted, 100);
    slots.length = 0;
    // The end of this run waits to be recorded.
    endRun?.();
    const longCall = { timeoutMs: 60_000 };
    const renewal = store.renew(lease.id, longCall);
    const { revision } = await world.done(
      store.write({ kind: "put", key: "k", value: "1" }, longCall),
    );
    const { restoredRevision = Infinity } = store.status();
    expect(revision).toBeGreaterThan(restoredRevision);
    expect(await world.done(renewal)).toBe(0);
    await world.done(lock.release());
    expect((await world.done(app.lock("x"))).fence).toBeGreaterThan(lostFence);
    await world.until(() => slots.length > 0, 100);
    expect(slots[0]).toBeGreaterThan(restoredRevision / 1000);
  },
);
