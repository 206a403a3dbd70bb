import { type EpisodeRun, runExplained, type Writer } from "../platform/explained.ts";
import type { FormingCoverageKind } from "./context.ts";
import { firstStart, formingEpisodes, outages } from "./episodes.ts";
import { drawFormingPlan, type FormingPlan } from "./plan.ts";
import { Platform } from "./platform.ts";

/** Runs a group that forms itself through the episodes of `plan`. Throws what the checkers find. */
async function runForming(
  plan: FormingPlan,
  writer: Writer,
): Promise<EpisodeRun<FormingCoverageKind>> {
  const platform = new Platform(plan, writer);
  const { trace, timeline, counts: coverage, origins } = platform;
  trace.line(() => JSON.stringify(plan));
  await firstStart(platform, plan.instanceCount);
  await platform.heal();
  for (const name of plan.episodes) {
    platform.tell(() => `episode ${name}`);
    platform.count(name);
    origins.mayBeNew = plan.options.onLoss === "continue" && outages.has(name);
    await formingEpisodes[name](platform);
    await platform.heal();
    await platform.pass(platform.draw.between(0, 5000));
    await platform.heal();
  }
  const tickCount = Math.floor(platform.now() / 100);
  return { hash: trace.hash, eventCount: timeline.eventCount, tickCount, coverage };
}

/** Runs the platform that `seed` draws, and the group that forms itself on it. Throws `SimFailure`. */
export function simulateForming(
  seed: number,
  { writer }: { readonly writer?: Writer } = {},
): Promise<EpisodeRun<FormingCoverageKind>> {
  const plan = drawFormingPlan(seed);
  return runExplained({ service: "forming", seed, writer }, (own) => runForming(plan, own));
}
