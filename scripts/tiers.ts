import { join } from "node:path";
import { chosenStages, summary } from "./stage.ts";
import { tiersOf } from "./tiers/plan.ts";
import { Results } from "./tiers/results.ts";
import { runTier } from "./tiers/run.ts";
import { provide } from "./tiers/tools.ts";
import { readTree, root } from "./tree.ts";

const flags = new Set(["--first", "--list", "--resume", "--install"]);

// `npm run test:all` runs the second tier, and `.ci/run` runs the first, with `--first`.
try {
  process.exitCode = await main(process.argv.slice(2));
} catch (error) {
  if (!(error instanceof RangeError)) throw error;
  console.error(`${error.message}\nThe other options are --list, --resume and --install.`);
  process.exitCode = 2;
}

async function main(args: readonly string[]): Promise<number> {
  const tier = args.includes("--first") ? "first" : "second";
  const all = tiersOf(readTree().map(({ path }) => path))[tier];
  const named = chosenStages(
    all,
    args.filter((word) => !flags.has(word)),
  );
  const stages = all.filter((stage) => stage.lane === "build" || named.includes(stage));
  const results = new Results(join(root, ".tiers", tier));
  if (args.includes("--install")) {
    await provide(stages.flatMap(({ needs = [] }) => needs));
    return 0;
  }
  const table = (): string => stages.map(({ name }) => results.lineOf(name)).join("\n");
  if (args.includes("--list")) {
    console.log(table());
    return 0;
  }
  const tally = await runTier(stages, results, {
    resumes: args.includes("--resume"),
    print: console.log,
  });
  console.log(`\n${table()}\nThe logs are in .tiers/${tier}.`);
  for (const failure of tally.failures) console.log(`FAIL ${failure}`);
  console.log(summary(tally));
  return tally.failures.length === 0 ? 0 : 1;
}
