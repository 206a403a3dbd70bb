// @module-tag long
import { at, hasCode, RaftError } from "@quorate/core";
import { SeededRandom } from "@quorate/runtime/testing";
import type { RawStore, RawWatch } from "@quorate/store";
import { expect, test } from "vitest";
import { longTest, sized } from "../../../scripts/suite/effort.ts";
import { type Backup, backUp, restore } from "../../store/test/backups.ts";
import { Members } from "../../store/test/members.ts";
import { storeOn } from "../src/facade/view.ts";

/** A group that is lost and restored, and programs that outlive it as its clients. */
class World {
  members: Members;
  #seed = 0;

  constructor(members: Members) {
    this.members = members;
  }

  done<T>(call: Promise<T>): Promise<T> {
    return this.members.done(call);
  }

  async restore(backup: Backup): Promise<void> {
    this.members = await restore(this.members, backup);
  }

  client(): ReturnType<typeof storeOn> {
    const platform = {
      clock: this.members.clock,
      random: new SeededRandom(++this.#seed),
      encodeText: String,
      decodeText: String,
      newAbortController: () => new AbortController(),
      jobs: {
        process: "p",
        slotsOf: (ms: string) => (time: number) => (Math.floor(time / Number(ms)) + 1) * Number(ms),
        print() {},
      },
    };
    const call =
      (name: "write") =>
      (...given: Parameters<RawStore["write"]>) =>
        this.#again((store) => store[name](...given));
    const own: Partial<RawStore> = {
      scan: (request, options) => this.#scan(request, options),
      watch: (request, options) => this.#watch(request, options),
      close: async () => {},
    };
    const get = (_: unknown, name: "write"): unknown => own[name] ?? call(name);
    return storeOn(platform, new Proxy(own, { get }) as RawStore);
  }

  /** Makes a call at whichever group is running. */
  async #again<T>(call: (store: RawStore) => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await call(this.members.all[0]?.store ?? nobody());
      } catch (error) {
        if (!hasCode(error, "closed")) throw error;
      }
      await new Promise<void>((wake) => void this.members.clock.setTimer(50, wake));
    }
  }

  async *#scan(...given: Parameters<RawStore["scan"]>): ReturnType<RawStore["scan"]> {
    yield await this.#again((store) => store.range(...given));
  }

  async #watch(...[request, options]: Parameters<RawStore["watch"]>): Promise<RawWatch> {
    let watch = await this.#again((store) => store.watch(request, options));
    let isClosed = false;
    const next = async (store: RawStore): ReturnType<RawWatch["next"]> => {
      try {
        return await watch.next();
      } catch (error) {
        if (isClosed) return undefined;
        if (!hasCode(error, "closed")) throw error;
        watch = await store.watch({ ...request, from: watch.revision + 1 });
        return isClosed ? undefined : watch.next();
      }
    };
    const close = (): void => {
      isClosed = true;
      watch.close();
    };
    return { revision: watch.revision, next: () => this.#again(next), close };
  }
}

function nobody(): never {
  throw new RaftError("closed", "no group is running");
}

longTest.each(Array.from({ length: sized(1, 4) }, (_, seed) => seed + 1))(
  "revisions and fences only grow, whichever backups are restored: seed %i",
  async (seed) => {
    const random = new SeededRandom(seed);
    const world = new World(await Members.ready());
    const store = world.client();
    const backups = [await backUp(world.members)];
    const seen: number[] = [];
    for (let round = 0; round < 5; round++) {
      for (let count = 2 + (random.uint32() % 4); count > 0; count--) {
        seen.push((await world.done(store.put("key", count))).revision);
        seen.push(await world.done(world.client().withLock("x", ({ fence }) => fence)));
        if (random.uint32() % 3 === 0) backups.push(await backUp(world.members));
      }
      await world.restore(at(backups, random.uint32() % backups.length));
    }
    expect(seen.filter((one, place) => one <= (seen[place - 1] ?? 0))).toEqual([]);
  },
);

test("holders are told of a restore, and a lock that it brings back runs out", async () => {
  const world = new World(await Members.ready());
  const [store, other] = [world.client(), world.client()];
  const released = await world.done(store.lock("released"));
  const kept = await world.done(store.lock("kept"));
  const daily = await world.done(store.lock("daily", { ttlMs: 86_400_000 }));
  const backup = await backUp(world.members);
  await world.done(released.release());
  const lost = await world.done(store.lock("lost"));
  const lease = await world.done(store.lease());
  await world.members.run(200);
  await world.restore(backup);
  await world.done(other.get("anything"));
  await world.members.run(2600);
  for (const { signal } of [kept, daily, lost, lease]) {
    expect(String(signal.reason)).toMatch(/lease_not_found.*the store was restored/);
  }
  const mine = await world.done(store.lock("mine"));
  expect((await world.done(other.lock("released"))).fence).toBeGreaterThan(lost.fence);
  expect(mine.signal.aborted).toBe(false);
});

test("leaders and presences go on by themselves after a restore", async () => {
  const world = new World(await Members.ready());
  const store = world.client();
  const tenures: { readonly fence: number; readonly signal: { readonly reason?: unknown } }[] = [];
  void store.lead(
    "chief",
    async (tenure) => {
      tenures.push(tenure);
      await new Promise((end) => tenure.signal.addEventListener("abort", () => end(undefined)));
    },
    { ttlMs: 10_000 },
  );
  await world.members.run(500);
  const backup = await backUp(world.members);
  await world.done(store.join("crew", "me"));
  await world.members.run(2000);
  await world.restore(backup);
  await world.members.run(12_000);
  const [first, last] = [at(tenures, 0), at(tenures, tenures.length - 1)];
  expect(String(first.signal.reason)).toContain("the store was restored");
  expect([last.signal.reason, last.fence > first.fence]).toEqual([undefined, true]);
  expect(await world.done(Promise.resolve(store.members("crew")))).toMatchObject([{ value: "me" }]);
});

test("a job of fixed members starts no slot from before their first restore, even with catchUp", async () => {
  const world = new World(await Members.ready());
  const slots: number[] = [];
  const options = { catchUp: true, ttlMs: 1000 };
  const job = world.client().schedule("5000", "job", ({ slot }) => void slots.push(slot), options);
  await world.members.run(200);
  await world.done(job.stop());
  const backup = await backUp(world.members);
  await world.members.run(5000 - (world.members.clock.wall() % 5000));
  const lostAt = world.members.clock.wall();
  await world.restore(backup);
  world.client().schedule("5000", "job", ({ slot }) => void slots.push(slot), options);
  await world.members.until(() => slots.length > 0);
  expect(slots[0]).toBeGreaterThan(lostAt);
});

test.for([false, true])(
  "a run that waited in a backup does not start after the restore; paused first: %s",
  async (pauses) => {
    const world = new World(await Members.ready());
    const [period, options] = [String(10 ** 13), { ttlMs: 1000 }];
    const { promise: held, resolve: end } = Promise.withResolvers<void>();
    const store = world.client();
    const job = store.schedule(period, "job", () => held, options);
    await world.members.run(200);
    await world.done(store.runJob("job"));
    await world.members.run(200);
    await world.done(store.runJob("job"));
    const stopped = job.stop();
    end();
    await world.done(stopped);
    expect((await world.done(store.job("job")))?.requested).toHaveLength(1);
    const backup = await backUp(world.members);
    await world.members.run(200);
    await world.restore(backup);
    const slots: number[] = [];
    const later = world.client();
    if (pauses) await world.done(later.pauseJob("job"));
    later.schedule(period, "job", ({ slot }) => void slots.push(slot), options);
    await world.done(later.job("job"));
    await world.members.run(3000);
    expect(slots).toEqual([]);
    expect((await world.done(later.job("job")))?.requested).toEqual([]);
  },
);
