// The numbers are those of the pitfalls F1, F2 and so on in scripts/mutants/rows.ts.
import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { loseMachines } from "../services/platform/episodes/misleading.ts";
import {
  orderWithoutTarget,
  probeImpatiently,
  suspendMajority,
} from "../services/platform/episodes/mistakes.ts";
import {
  endings,
  moveToUnreadableTarget,
  moveWhileLeaving,
  returnToFormerTarget,
} from "../services/platform/episodes/moves.ts";
import { settle } from "../services/platform/episodes/steps.ts";
import {
  emptyTarget,
  forgetMount,
  moveAfterTrial,
  moveTarget,
  restoreWithoutMount,
  useStrangersTarget,
} from "../services/platform/episodes/wrong-targets.ts";
import type { Platform } from "../services/platform/platform.ts";
import { followersOf, formed } from "../platforms.ts";

type Episode = (platform: Platform) => Promise<void>;

const plan = { options: { backupIntervalMs: 10_000, onLoss: "auto" }, taskBlockMs: 0 } as const;

/** The group outlasts `mistake` with all its writes. Its target then lets a single survivor take over. */
async function expectHarmless(mistake: Episode): Promise<void> {
  const platform = await formed(3, plan);
  const { origin } = platform.leader;
  await mistake(platform);
  await settle(platform);
  expect(platform.leader.origin).toBe(origin);
  platform.origins.mayBeContinued = true;
  await loseMachines(platform, followersOf(platform), 0);
  await platform.heal();
  expect(platform.counts.has("ordered")).toBe(false);
}

/** Exactly one group follows the first in `episode`, and all instances end up in it. */
async function expectOneSuccessor(episode: Episode): Promise<void> {
  const platform = await formed(3, plan);
  platform.origins.mayBeContinued = true;
  await episode(platform);
  await platform.heal();
  const successors = platform.origins.served.slice(1);
  expect(successors.map(({ origin }) => origin)).toEqual([platform.leader.origin]);
}

for (const to of ["empty", "copied"] as const) {
  longTest(`47: a group moves to a target that is ${to}, with a partition half-way`, () =>
    expectHarmless((platform) => moveTarget(platform, to, "partition")),
  );
}

for (const [what, copied] of [
  ["its backups", "backups"],
  ["its whole target", "all"],
] as const) {
  longTest(`46: a group moves to where a trial has restored a copy of ${what}`, () =>
    expectHarmless((platform) => moveAfterTrial(platform, copied)),
  );
}

longTest("46: a group serves on with the target of staging, which has begun from its backup", () =>
  expectHarmless(useStrangersTarget),
);

longTest("47: with a target for each machine, only the majority serves in a partition", () =>
  expectHarmless(forgetMount),
);

test("47: an emptied target gets a backup long before the next is due", async () => {
  const platform = await formed(3, { options: { backupIntervalMs: 3_600_000, onLoss: "auto" } });
  await emptyTarget(platform);
  expect(platform.backupTarget.backupNames).toHaveLength(1);
});

for (const wakes of ["before", "after"] as const) {
  longTest(`46: an order holds if the old voters wake ${wakes} the target is back`, () =>
    expectOneSuccessor((platform) => orderWithoutTarget(platform, wakes)),
  );
}

longTest("36: suspended machines acknowledge nothing beside their successor", () =>
  expectOneSuccessor((platform) => suspendMajority(platform, 100_000)),
);

for (const [who, lost] of [
  ["a survivor takes", "majority"],
  ["new instances take", "all"],
] as const) {
  for (const how of ["signal", "kill"] as const) {
    longTest(`42: ${who} over in spite of a ${how} every 30 s`, () =>
      expectOneSuccessor((platform) => probeImpatiently(platform, lost, how)),
    );
  }
}

for (const ending of endings) {
  longTest(`48: a group serves after a move that ends with ${ending}`, () =>
    expectHarmless((platform) => moveWhileLeaving(platform, ending)),
  );
}

for (const fault of ["refusing", "unreachable"] as const) {
  longTest(`48: a group survives a crash during a move to a target that is ${fault}`, () =>
    expectHarmless((platform) => moveToUnreadableTarget(platform, fault)),
  );
}

longTest("48: a late return to the former target is not taken for a loss", () =>
  expectHarmless(returnToFormerTarget),
);

for (const place of [0, 1, 2]) {
  longTest(`49: the backup is restored although instance ${place + 1} lacks its mount`, () =>
    expectOneSuccessor((platform) => restoreWithoutMount(platform, place)),
  );
}
