import { assert, at, RaftError } from "@quorate/core";
import { expect, test } from "vitest";
import type { Platform } from "../services/platform/platform.ts";
import type { AppProcess } from "../services/platform/process.ts";
import { outcomeOf } from "../../src/whole/store/clients/client.ts";
import { followersOf, formed } from "../platforms.ts";

/** Instances that all add to one key with `update`, without a pause. */
class HotKey {
  readonly platform: Platform;
  /** Is called whenever a function of an update runs, with how often it has run for that update. */
  onChange: ((process: AppProcess, runCount: number) => void) | undefined;
  readonly #ended: { process: AppProcess; atMs: number; told: unknown }[] = [];

  private constructor(platform: Platform) {
    this.platform = platform;
  }

  static async start({ count = 3, roundTripMs = 20, callerCount = 2, hasThread = true }) {
    const platform = await formed(count, { hasThread, writesKeys: false, delayUs: 50 });
    const speed = { bytesPerSecond: Infinity, distanceUs: roundTripMs * 500 };
    const ids = platform.members.map(({ computer }) => computer.id);
    for (const from of ids) for (const to of ids) platform.network.setSpeed({ from, to }, speed);
    const hot = new HotKey(platform);
    for (const process of platform.members) {
      platform.timeline.reach(process.loops.application.life, "call", () => {
        for (let left = callerCount; left > 0; left--) {
          hot.#call(process).catch((error: unknown) => platform.broken(error));
        }
      });
    }
    return hot;
  }

  /** Lets `ms` pass, and checks that no update has failed or was lost. Says how `processes` have fared. */
  async watch(ms: number, processes = this.platform.members) {
    const startMs = this.#nowMs;
    await this.platform.pass(ms);
    const told = this.#ended.map((each) => each.told);
    expect(told.filter((value) => value instanceof RaftError)).toEqual([]);
    expect(new Set(told).size).toBe(told.length);
    const recent = this.#ended.filter(({ atMs }) => atMs > startMs);
    const times = processes.map((one) =>
      recent.filter(({ process }) => process === one).map(({ atMs }) => atMs),
    );
    const gaps = times.flatMap((own) =>
      [...own, this.#nowMs].map((atMs, place) => atMs - (own[place - 1] ?? startMs)),
    );
    return { gapMs: Math.max(...gaps), updateCount: recent.length };
  }

  get #nowMs(): number {
    return this.platform.timeline.now / 1000;
  }

  async #call(process: AppProcess): Promise<never> {
    assert(process.application !== undefined, "the application runs");
    const { store } = process.application;
    for (;;) {
      let runCount = 0;
      const updating = store.update<number>("hot", (n = 0) => {
        runCount += 1;
        this.onChange?.(process, runCount);
        return n + 1;
      });
      const told = await outcomeOf(updating.then(({ value }) => value));
      this.#ended.push({ process, atMs: this.#nowMs, told });
    }
  }
}

test("followers get their turns at a key that the leader keeps updating", async () => {
  const hot = await HotKey.start({});
  expect((await hot.watch(1500)).gapMs).toBeLessThan(400);
});

test.each([
  { count: 3, roundTripMs: 1, callerCount: 2, hasThread: true },
  { count: 3, roundTripMs: 20, callerCount: 20, hasThread: false },
  { count: 3, roundTripMs: 200, callerCount: 1, hasThread: true },
  { count: 5, roundTripMs: 20, callerCount: 2, hasThread: false },
  { count: 20, roundTripMs: 20, callerCount: 1, hasThread: true },
])("each instance waits for one turn of each other, and the key stays busy: %j", async (plan) => {
  const hot = await HotKey.start(plan);
  // A write at a follower takes two round trips and a sync.
  const writeMs = 2 * plan.roundTripMs + 4;
  const { gapMs, updateCount } = await hot.watch(100 * writeMs);
  expect(gapMs).toBeLessThan((plan.count + 6) * writeMs);
  expect(updateCount).toBeGreaterThan(70 * plan.callerCount);
});

test.each(["dies", "blocks"])("an instance that %s in its turn is passed over", async (fate) => {
  const hot = await HotKey.start({ count: 5, callerCount: 1 });
  const { platform } = hot;
  await hot.watch(1000);
  const victim = at(followersOf(platform), 0);
  hot.onChange = (process, runCount) => {
    if (process !== victim || runCount > 1) return;
    hot.onChange = undefined;
    // By then the update has joined the queue, and its turn has yet to come.
    platform.later(50, () => (fate === "dies" ? platform.kill([victim]) : victim.block(3000)));
  };
  const others = platform.members.filter((process) => process !== victim);
  const { gapMs } = await hot.watch(2000, others);
  expect(gapMs).toBeGreaterThan(300);
  expect(gapMs).toBeLessThan(700);
});

test("the turns go on under a new leader", async () => {
  const hot = await HotKey.start({ count: 5 });
  await hot.watch(1000);
  hot.platform.kill([hot.platform.leader]);
  await hot.watch(4000);
  expect((await hot.watch(2000)).gapMs).toBeLessThan(400);
});
