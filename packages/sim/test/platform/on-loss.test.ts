// @module-tag long
import { expect, test } from "vitest";
import { sampled } from "../../../../scripts/suite/effort.ts";
import { settle } from "../services/platform/episodes/steps.ts";
import type { Platform } from "../services/platform/platform.ts";
import type { Setup } from "../services/platform/context.ts";
import { formed, poll, warningsOf } from "../platforms.ts";

/** Ways to replace all instances by ones with other settings. */
const deploys = {
  "starts each new instance first": async (platform, setup) => {
    for (const old of platform.running) {
      await platform.ready(platform.start(1, setup));
      await platform.stop([old]);
    }
  },
  "stops each old instance first": async (platform, setup) => {
    for (const old of platform.running) {
      await platform.stop([old]);
      await platform.ready(platform.start(1, setup));
    }
  },
  "starts a whole new set": async (platform, setup) => {
    const old = platform.running;
    await platform.ready(platform.start(old.length, setup));
    await platform.stop(old);
  },
  "keeps the directories": async (platform, setup) => {
    for (const old of platform.running) {
      await platform.stop([old]);
      await platform.ready([platform.restart(old, setup)]);
    }
  },
} satisfies Record<string, (platform: Platform, setup: Partial<Setup>) => Promise<void>>;

const changes = [
  ["auto", "stop"],
  ["stop", "auto"],
] as const;

const cases = [1, 2].flatMap((seed) =>
  Object.entries(deploys).flatMap(([how, deploy]) =>
    changes.map(([from, to]) => ({ how, deploy, from, to, seed })),
  ),
);

test.for(sampled(cases, 1))(
  "a deploy from onLoss $from to $to that $how does not pause, with seed $seed",
  async ({ deploy, from, to, seed }) => {
    // A pause would end the lead and delay the job, which the checkers allow only in an outage.
    const options = { backupIntervalMs: 60_000, onLoss: from };
    const platform = await formed(3, { seed, options, jobs: [poll], taskBlockMs: 0 });
    await settle(platform);
    await deploy(platform, { onLoss: to });
    // A lease from before would hide a pause.
    await platform.pass(40_000);
    // This also checks that the group has every write that it has acknowledged.
    await platform.heal();
    expect(platform.origins.served).toHaveLength(1);
    expect(warningsOf(...platform.processes)).not.toContain("acknowledges nothing");
    expect(platform.leader.forming?.arbiter?.kind).toBe(to === "auto" ? "target" : "none");
  },
);
