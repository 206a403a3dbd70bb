import { at } from "@quorate/scripts/at";
import { ProcessGroup } from "@quorate/scripts/processes";
import type { Figure } from "../figure.ts";
import { type Fleet, rolesIn } from "../forming/fleet.ts";
import { log } from "../progress.ts";
import { summaryOf } from "./loads.ts";
import { type Build, startGroup } from "./systems.ts";

/** The longest time that the keys may take to go, in seconds. */
const secondsMax = 5;
/** The keys of one task, so that no task outlasts the wait for its answer. */
const stepCount = 50_000;

/**
 * Puts `keyCount` keys that expire at the same moment into a new group. Measures how long they take to go,
 * and other calls meanwhile, and in the `quietMs` before and after.
 */
export function measureExpiry(
  dir: string,
  build: Build,
  keyCount: number,
  quietMs: number,
): Promise<Figure[]> {
  return ProcessGroup.with(async (processes) => {
    const fleet = await startGroup(processes, dir, build);
    const { endMs, failedCount } = await fill(fleet, keyCount, quietMs);
    const { "a follower": bystander } = await rolesIn(fleet);
    // These calls only warm up the code for single calls, which the large batches have not run often.
    await bystander.ask("bystand", endMs - quietMs);
    const [, ...before] = await bystander.ask("bystand", endMs);
    const others = fleet.running.filter((each) => each !== bystander);
    const answers = await Promise.all([
      bystander.ask("bystand"),
      ...others.map((each) => each.ask("drain")),
    ]);
    const goneMs = Math.max(...answers.map((answer) => at(answer, 0)));
    const [, ...after] = await bystander.ask("bystand", Date.now() + quietMs);
    const summaries = {
      meanwhile: summaryOf(at(answers, 0).slice(1)),
      "just before": summaryOf(before),
      "just after": summaryOf(after),
    };
    const what = { group: "expiry", better: "less" } as const;
    const of = build.library === undefined ? "" : `, in ${build.name}`;
    return [
      {
        name: `until ${keyCount.toLocaleString("en-US")} keys that expire together are gone${of}`,
        value: (goneMs - endMs) / 1000,
        unit: "s",
        target: { limit: secondsMax },
        failedCount,
        ...what,
      },
      ...Object.entries(summaries).map(([when, calls]) => ({
        name: `99th percentile of other calls ${when}${of}`,
        value: calls.p99Ms,
        unit: "ms",
        failedCount: calls.failedCount,
        ...what,
      })),
    ];
  });
}

/**
 * Puts the keys, and returns the time of day at which they expire, which is at least `quietMs` ahead. That
 * time must be chosen before the first put. So an attempt that runs out of time lets its keys expire, and
 * its rate says how much time the next one gets.
 */
async function fill(
  fleet: Fleet,
  keyCount: number,
  quietMs: number,
): Promise<{ readonly endMs: number; readonly failedCount: number }> {
  for (let allowedMs = 2000; ;) {
    const { "the leader": leader } = await rolesIn(fleet);
    const startMs = Date.now();
    const endMs = Math.ceil(startMs + allowedMs + quietMs);
    let [triedCount, failedCount] = [0, 0];
    while (triedCount < keyCount && Date.now() < endMs) {
      const last = Math.min(keyCount, triedCount + stepCount);
      const puts = summaryOf(await leader.ask("putUntil", triedCount, last, endMs));
      triedCount += puts.count + puts.failedCount;
      failedCount += puts.failedCount;
    }
    const tookMs = Date.now() - startMs;
    if (triedCount === keyCount && tookMs <= allowedMs) return { endMs, failedCount };
    allowedMs = (1.5 * tookMs * keyCount) / Math.max(1, triedCount);
    await Promise.all(fleet.running.map((each) => each.ask("drain")));
    log(`putting ${keyCount} keys, which expire in ${Math.round((allowedMs + quietMs) / 1000)} s`);
  }
}
