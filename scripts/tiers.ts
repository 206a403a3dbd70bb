import { join } from "node:path";
import { parseArgs } from "node:util";
import { chosenStages, summary, totalOf } from "./stage.ts";
import { build, type TierStage, tiersOf } from "./tiers/plan.ts";
import { runTier, tableOf } from "./tiers/run.ts";
import { provide } from "./tiers/tools.ts";
import { readTree, root } from "./tree.ts";

const usage =
  "usage: npm run test:all -- [--first | --special | --only STAGE…] [--list | --install]";

// `npm run test:all` runs the second tier, and `.ci/run` runs the first, with `--first`.
try {
  process.exitCode = await main();
} catch (error) {
  if (!(error instanceof RangeError || error instanceof TypeError)) throw error;
  console.error(`${error.message}\n${usage}`);
  process.exitCode = 2;
}

async function main(): Promise<number> {
  const flag = { type: "boolean" } as const;
  const { values, positionals } = parseArgs({
    options: { first: flag, special: flag, only: flag, list: flag, install: flag },
    allowPositionals: true,
  });
  const tiers = tiersOf(readTree().map(({ path }) => path));
  const tier = values.first ? "first" : values.special ? "special" : "second";
  const stages: readonly TierStage[] =
    values.only || positionals.length > 0
      ? chosenStages(Object.values(tiers).flat(), ["--only", ...positionals])
      : tiers[tier];
  if (values.list) console.log(stages.map(({ name }) => name).join("\n"));
  if (values.install) await provide(stages.flatMap(({ needs = [] }) => needs));
  if (values.list || values.install) return 0;

  const before = performance.now();
  const results = await runTier([build, ...stages], join(root, ".tiers"), console.log);
  const minutes = ((performance.now() - before) / 60_000).toFixed(1);
  console.log(`\n${tableOf(results)}\nThe run took ${minutes} minutes. The logs are in .tiers.`);
  const tally = totalOf(results);
  for (const failure of tally.failures) console.log(`FAIL ${failure}`);
  console.log(summary(tally));
  return tally.failures.length === 0 ? 0 : 1;
}
