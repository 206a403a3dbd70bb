import { runStages, type Stage, summary, type Tally, totalOf } from "./stage.ts";
import { checks, longChecks } from "./stages.ts";
import { type Choice, choiceOf } from "./suite/choice.ts";
import { longTestFiles } from "./suite/long.ts";
import { partOf } from "./suite/projects.ts";
import { readTree } from "./tree.ts";
import { runVitest } from "./vitest-run.ts";

// `npm test` and `npm run test:all`: all checks and tests, or those of some packages.
process.exitCode = await main(process.argv.slice(2));

async function main(args: readonly string[]): Promise<number> {
  let choice: Choice;
  try {
    choice = choiceOf(checks, longChecks, args);
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    console.error(error.message);
    return 2;
  }
  const tally = await run(choice);
  for (const failure of tally.failures) console.log(`FAIL ${failure}`);
  console.log(summary(tally));
  return tally.failures.length === 0 ? 0 : 1;
}

async function run({ stages, quick, long }: Choice): Promise<Tally> {
  // Tests run what these two stages make.
  const makers = stages.filter(({ name }) => name === "build" || name === "types");
  const others = stages.filter((stage) => !makers.includes(stage));
  return totalOf([
    await runStages(makers, console.log),
    await runTests(quick, false, others),
    await runTests(longTestFiles(long, readTree), true, []),
  ]);
}

/** Whatever only computes runs beside the real tests, and so uses the processors while those wait. */
async function runTests(
  paths: readonly string[],
  isLong: boolean,
  others: readonly Stage[],
): Promise<Tally> {
  const stageOf = (name: string, part: readonly string[]): Stage[] =>
    part.length === 0
      ? []
      : [{ name: isLong ? `long ${name}` : name, run: () => runVitest(part, isLong) }];
  // Whichever lane is free takes the next of these.
  const left = others.values();
  function* laneOf(tests: readonly Stage[]): Generator<Stage> {
    yield* tests;
    yield* left;
  }
  const lanes = [
    laneOf(stageOf("pure", partOf(paths, ["pure"]))),
    laneOf(stageOf("real", partOf(paths, ["real", "alone"]))),
  ];
  return totalOf(await Promise.all(lanes.map((lane) => runStages(lane, console.log))));
}
