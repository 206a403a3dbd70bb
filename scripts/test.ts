import { runStages, summary, type Tally } from "./stage.ts";
import { checks } from "./stages.ts";
import { type Choice, choiceOf } from "./suite/choice.ts";
import { partOf } from "./suite/projects.ts";
import { runVitest } from "./vitest-run.ts";

// `npm test`: all checks and all tests, or those of some packages. Each of them counts as one.
process.exitCode = await main(process.argv.slice(2));

async function main(args: readonly string[]): Promise<number> {
  let choice: Choice;
  try {
    choice = choiceOf(checks, args);
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    console.error(error.message);
    return 2;
  }
  const tallies = await run(choice);
  const passed = tallies.reduce((sum, tally) => sum + tally.passed, 0);
  const failures = tallies.flatMap((tally) => tally.failures);
  for (const failure of failures) console.log(`FAIL ${failure}`);
  console.log(summary({ passed, failures }));
  return failures.length === 0 ? 0 : 1;
}

/** Whatever only computes runs beside the other tests, and so uses the processors while those wait. */
async function run({ stages, paths }: Choice): Promise<readonly Tally[]> {
  // Tests run what these two stages make.
  const makers = stages.filter(({ name }) => name === "build" || name === "types");
  const others = stages.filter((stage) => !makers.includes(stage));
  const made = await runStages(makers, console.log);
  const real = runVitest(partOf(paths, ["real", "alone"]));
  const checked = await runStages(others, console.log);
  return [made, checked, await runVitest(partOf(paths, ["pure"])), await real];
}
