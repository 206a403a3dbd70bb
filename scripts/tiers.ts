import { join } from "node:path";
import { chosenStages, summary } from "./stage.ts";
import { Fingerprints } from "./tiers/fingerprints.ts";
import { Ledger } from "./tiers/ledger.ts";
import { Passes } from "./tiers/passes.ts";
import { tiersOf } from "./tiers/plan.ts";
import { Results } from "./tiers/results.ts";
import { runTier } from "./tiers/run.ts";
import { provide } from "./tiers/tools.ts";
import { readTree, root } from "./tree.ts";

const flags = new Set(["--first", "--list", "--resume", "--no-skip", "--install"]);

// `npm run test:all` runs the second tier, and `.ci/run` runs the first, with `--first`.
try {
  process.exitCode = await main(process.argv.slice(2));
} catch (error) {
  if (!(error instanceof RangeError)) throw error;
  console.error(
    `${error.message}\nThe other options are --list, --resume, --no-skip and --install.`,
  );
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
  if (args.includes("--install")) {
    await provide(stages.flatMap(({ needs = [] }) => needs));
    return 0;
  }
  // The stages run what the build makes, so their fingerprints are those of the files before the build.
  const fingerprints = await Fingerprints.take(root);
  const ledger = new Ledger(
    new Results(join(root, ".tiers", tier)),
    new Passes(root),
    fingerprints,
  );
  if (args.includes("--list")) {
    console.log(ledger.tableOf(stages));
    return 0;
  }
  const before = performance.now();
  const tally = await runTier(stages, ledger, {
    resumes: args.includes("--resume"),
    skips: !args.includes("--no-skip") && !args.includes("--only"),
    timesTests: tier === "second",
    print: console.log,
  });
  const minutes = ((performance.now() - before) / 60_000).toFixed(1);
  console.log(`\n${ledger.tableOf(stages)}`);
  console.log(`The run took ${minutes} minutes. The logs are in .tiers/${tier}.`);
  for (const failure of tally.failures) console.log(`FAIL ${failure}`);
  console.log(summary(tally));
  return tally.failures.length === 0 ? 0 : 1;
}
