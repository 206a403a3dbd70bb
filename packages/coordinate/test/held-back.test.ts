import { assert, at } from "@quorate/core";
import { innerOf, type InstanceLife } from "@quorate/runtime";
import { SeededRandom } from "@quorate/runtime/testing";
import { describe, expect, test } from "vitest";
import { Stores } from "../../store/test/instances.ts";
import { runMember, storeOverMember, type StoreProgram } from "../src/assembly/store.ts";
import { storeOn } from "../src/facade/view.ts";
import type { Tenure } from "../src/locks/coordination.ts";
import { openLinked, platformOf } from "./linked-stores.ts";

/** No lease of these tests runs out, or is even renewed. */
const lasting = { ttlMs: 3_600_000 };

/** Opens a group of one, whose instance is held back only when the test says so. */
async function open(hasThread: boolean) {
  const world = new Stores();
  const warnings: unknown[] = [];
  const platform = platformOf(world.clock, new SeededRandom(1), (error) => warnings.push(error));
  let life: InstanceLife | undefined;
  const start = async (program: StoreProgram) => {
    const replica = await world.spawn({ ...program, tickMs: 250, expect: 1 }).instance.joined;
    life = innerOf(replica).life;
    return replica;
  };
  const openHere = async () => {
    const running = await runMember({ platform, applicationId: 1 }, async (program) => ({
      replica: await start(program),
    }));
    return storeOverMember({ platform }, running);
  };
  const store = hasThread
    ? (await world.done(openLinked(platform, start))).store
    : await world.done(openHere());
  assert(life !== undefined, "it is an instance");
  const setHeldBack = life.setHeldBack.bind(life);
  life.setHeldBack = () => {};
  return { world, store, platform, warnings, setHeldBack };
}

function untilAborted({ signal }: Pick<Tenure, "signal">): Promise<void> {
  return new Promise((end) => signal.addEventListener("abort", () => end()));
}

describe.for([false, true])("an instance that is held back (with a thread: %s)", (hasThread) => {
  test("aborts all that it holds, starts nothing, and resumes by itself", async () => {
    const { world, store, setHeldBack } = await open(hasThread);
    const tenures: Tenure[] = [];
    const runs: (Pick<Tenure, "signal"> & { slot: number })[] = [];
    void store.lead(
      "chief",
      (tenure) => {
        tenures.push(tenure);
        return untilAborted(tenure);
      },
      lasting,
    );
    store.schedule(
      "1000",
      "job",
      (run) => (runs.push(run) === 1 ? untilAborted(run) : undefined),
      lasting,
    );
    const lock = await world.done(store.lock("x", lasting));
    const lease = await world.done(store.lease(lasting));
    await world.done(store.join("crew", "me", lasting));
    await world.until(() => runs.length > 0, 50);

    const signals = [lock, lease, ...tenures, ...runs].map(({ signal }) => signal);
    setHeldBack(true);
    await world.settle();
    for (const { reason } of signals) expect(String(reason)).toContain("another group may take");
    await world.run(3000);
    expect([tenures.length, runs.length]).toEqual([1, 1]);

    setHeldBack(false);
    await world.run(3000);
    expect(at(tenures, 1).fence).toBeGreaterThan(at(tenures, 0).fence);
    expect(runs.length).toBeGreaterThan(1);
    expect(new Set(runs.map(({ slot }) => slot)).size).toBe(runs.length);
    expect(await world.done(store.members("crew"))).toMatchObject([{ value: "me" }]);
    // The holder has time to stop, until it releases the lock.
    expect(await world.done(store.tryLock("x"))).toBeUndefined();
    await world.done(lock.release());
    expect(await world.done(store.tryLock("x"))).toBeDefined();
  });

  test("loses its locks in the shortest pause, and is not told to raise ttlMs", async () => {
    const { world, store, warnings, setHeldBack } = await open(hasThread);
    store.schedule("1000", "job", () => {});
    for (const name of ["x", "y"]) {
      const { signal } = await world.done(store.lock(name, lasting));
      setHeldBack(true);
      setHeldBack(false);
      await world.settle();
      expect(signal.aborted).toBe(true);
    }
    expect(warnings).toEqual([]);
  });
});

test("an instance that is held back passes on no renewal from its leader", async () => {
  const { world, store, setHeldBack } = await open(false);
  const { id } = await world.done(store.lease(lasting));
  const renewal = store.raw.renew(id, { timeoutMs: 200 });
  setHeldBack(true);
  await expect(world.done(renewal)).rejects.toMatchObject({ code: "unavailable" });
});

test("locks work in an instance of 0.4.0, which does not say whether it is held back", async () => {
  const { world, store, platform } = await open(false);
  const older = storeOn({ ...platform, instance: { onEnding: () => () => {} } }, store.raw);
  expect(await world.done(older.withLock("x", ({ signal }) => signal.aborted))).toBe(false);
});
