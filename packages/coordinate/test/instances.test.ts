import { at } from "@quorate/core";
import { innerOf } from "@quorate/runtime";
import { SeededRandom } from "@quorate/runtime/testing";
import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { type Stored, Stores } from "../../store/test/instances.ts";
import type { Store } from "../src/facade/store.ts";
import { storeOn } from "../src/facade/view.ts";
import type { Tenure } from "../src/locks/coordination.ts";

/** Instances with applications. An expression is a period in milliseconds. */
class World extends Stores {
  readonly errors: string[] = [];
  #seed = 0;

  /** Without `replica`, it is as a client would be. */
  app({ store, replica, address }: Stored): Store {
    return storeOn(
      {
        clock: this.clock,
        random: new SeededRandom(++this.#seed),
        encodeText: String,
        decodeText: String,
        newAbortController: () => new AbortController(),
        instance: replica && innerOf(replica).life,
        jobs: {
          process: address,
          slotsOf: (period) => (time) => (Math.floor(time / Number(period)) + 1) * Number(period),
          print: (error) => void this.errors.push(String(error)),
        },
      },
      store,
    );
  }
}

/** Leads `store`'s group for good, and returns its tenures. */
function lead(store: Store): Tenure[] {
  const tenures: Tenure[] = [];
  const work = (tenure: Tenure): Promise<void> => {
    tenures.push(tenure);
    return new Promise((end) => tenure.signal.addEventListener("abort", () => end()));
  };
  void store.lead("chief", work, { ttlMs: 4000 });
  return tenures;
}

longTest("after a removal, a long lock holds, and jobs, leaders and presences go on", async () => {
  const world = new World();
  const other = at(await world.ready(1, { expect: 1 }), 0);
  const one = at(await world.ready(1), 0);
  const store = world.app(one);
  const slots: number[] = [];
  store.schedule("1000", "job", ({ slot }) => void slots.push(slot), { ttlMs: 4000 });
  const tenures = lead(store);
  const lock = await world.done(store.lock("x", { ttlMs: 60_000 }));
  await world.done(store.join("crew", "me"));
  await world.run(1000);
  await world.remove(one, other);
  await world.run(4000);
  world.split([]);
  await world.untilJoined(one, 2);
  const joinedAt = world.clock.wall();
  await world.until(() => (slots.at(-1) ?? 0) > joinedAt + 1000 && tenures.length > 1, 50);
  expect(new Set(slots).size).toBe(slots.length);
  expect(tenures.map(({ signal }) => signal.aborted)).toEqual([true, false]);
  expect(lock.signal.aborted).toBe(false);
  expect(await world.done(Promise.resolve(store.members("crew")))).toMatchObject([{ value: "me" }]);
});

test("a group that continues catches up with no slot of the one that was lost", async () => {
  const world = new World();
  const lost = at(await world.ready(1, { expect: 1 }), 0);
  const one = at(await world.ready(1, { onLoss: "continue", lossWaitMs: 5000 }), 0);
  const store = world.app({ ...one, replica: undefined });
  const slots: number[] = [];
  const options = { ttlMs: 4000, catchUp: true, lateMsMax: 60_000 };
  store.schedule("4000", "job", ({ slot }) => void slots.push(slot), options);
  await world.until(() => slots.length > 0, 50);
  await world.run(500);
  world.kill(lost.pid);
  await world.until(() => slots.length > 1, 50);
  expect(slots[1]).toBeGreaterThan((one.store.status().restoredRevision ?? Infinity) / 1000);
  expect(world.errors.join()).toContain("are left out");
});

longTest("holders on both sides are told when two groups become one, and fences grow", async () => {
  const world = new World();
  const { older, younger } = await world.twoGroups();
  const [here, there] = [world.app(older), world.app(younger)];
  const locks = await world.done(Promise.all([here.lock("x"), there.lock("x")]));
  const tenures = lead(there);
  await world.run(200);
  world.split([]);
  await world.until(() => locks.every(({ signal }) => signal.aborted) && tenures.length > 1, 50);
  for (const { signal } of locks) expect(String(signal.reason)).toContain("another group");
  const fences = [...locks, at(tenures, 0)].map(({ fence }) => fence);
  expect(at(tenures, 1).fence).toBeGreaterThan(Math.max(...fences));
  expect((await world.done(here.lock("x"))).fence).toBeGreaterThan(Math.max(...fences));
});

test("an instance that is about to end claims no slot, and one that drains goes on", async () => {
  const world = new World();
  await world.ready(1, { expect: 1 });
  const [ending, draining] = await world.ready(2);
  if (ending === undefined || draining === undefined) throw new Error("two have joined");
  const runs: string[] = [];
  const schedule = (one: Stored, name: string): Store => {
    const store = world.app(one);
    store.schedule("1000", name, () => void runs.push(name));
    return store;
  };
  schedule(ending, "ending");
  const store = schedule(draining, "draining");
  await world.until(() => new Set(runs).size === 2, 50);
  await world.done(Promise.all([ending.instance.finish(), draining.instance.leave()]));
  runs.length = 0;
  await world.run(2000);
  expect(new Set(runs)).toEqual(new Set(["draining"]));
  // Nobody has to wait for its lease.
  const jobs = { key: "_quorate/jobs/ending/", end: "_quorate/jobs/ending0" };
  expect((await world.done(draining.store.range(jobs))).entries).toHaveLength(1);
  await world.done(store.put("last", "words"));
  const closedAt = world.clock.now();
  await world.done(store.close());
  expect(world.clock.now() - closedAt).toBeLessThan(500);
});
