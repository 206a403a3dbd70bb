import { Progress } from "./progress.ts";
import { counted, runStages, type Stage, summary, type Tally, totalOf } from "./stage.ts";
import { checks, longChecks } from "./stages.ts";
import { type Choice, choiceOf } from "./suite/choice.ts";
import { longTestFiles } from "./suite/long.ts";
import { isWithin, partOf } from "./suite/projects.ts";
import { partlyVariable } from "./suite/repeats.ts";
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
  // Tests run what this stage makes.
  const makers = stages.filter(({ name }) => name === "build");
  // The platforms fill all processors by themselves. Beside the tests with real processes, each of them took
  // up to twenty times as long, and so did those tests.
  const last = stages.filter(({ name }) => name === "platforms");
  const longs = stages.filter((stage) => longChecks.includes(stage) && !last.includes(stage));
  const others = stages.filter((stage) => !makers.includes(stage) && !longChecks.includes(stage));
  const tree = readTree();
  const { whole, partly } = longTestFiles(long, () => tree);
  const longFiles = [...whole, ...partly];
  const quickFiles = tree.filter(
    ({ path }) => /(?<!\.long)\.test\.ts$/.test(path) && quick.some((each) => isWithin(path, each)),
  );
  const env = { LONG: "1", [partlyVariable]: partly.join("\n") };
  return totalOf([
    await runStages(makers, console.log),
    await runInTwoLanes(
      { prefix: "", paths: quick, fileCount: quickFiles.length, env: {} },
      others,
    ),
    await runInTwoLanes(
      { prefix: "long ", paths: longFiles, fileCount: longFiles.length, env },
      longs,
    ),
    await runStages(last, console.log),
  ]);
}

/** Tests that run at the same size. */
interface Tests {
  /** What the names of their stages begin with. */
  readonly prefix: string;
  readonly paths: readonly string[];
  /** The number of test files in `paths`. */
  readonly fileCount: number;
  readonly env: Readonly<Record<string, string>>;
}

/**
 * Runs the tests and `others`. Whichever lane is free takes the next stage. The tests that often wait come
 * first, so that the stages that only compute use the processors meanwhile.
 */
async function runInTwoLanes(
  { prefix, paths, fileCount, env }: Tests,
  others: readonly Stage[],
): Promise<Tally> {
  if (paths.length + others.length === 0) return totalOf([]);
  const progress = new Progress(`${prefix}test files and checks`, fileCount + others.length);
  const stageOf = (name: string, part: readonly string[]): Stage[] =>
    part.length === 0 ? [] : [{ name: prefix + name, run: () => runVitest(part, env, progress) }];
  const left = [
    ...stageOf("real", partOf(paths, ["real", "alone"])),
    ...stageOf("pure", partOf(paths, ["pure"])),
    ...counted(others, progress),
  ].values();
  const lane = (): Promise<Tally> => runStages(left, (line) => progress.print(line));
  const tallies = await Promise.all([lane(), lane()]);
  progress.end();
  return totalOf(tallies);
}
