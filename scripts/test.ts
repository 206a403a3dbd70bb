import { Progress } from "./progress.ts";
import { counted, runStages, type Stage, summary, type Tally, totalOf } from "./stage.ts";
import { checks, longChecks } from "./stages.ts";
import { type Choice, choiceOf } from "./suite/choice.ts";
import { isWithin, partOf, type Project } from "./suite/projects.ts";
import { readTree } from "./tree.ts";
import { runVitest } from "./vitest-run.ts";

// `npm test` and `npm run test:all`: all tests, or those of some packages, and the checks beside them.
process.exitCode = await main(process.argv.slice(2));

async function main(args: readonly string[]): Promise<number> {
  let choice: Choice;
  try {
    choice = choiceOf([...checks, ...longChecks], args);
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

async function run(choice: Choice): Promise<Tally> {
  // Tests run what this stage makes.
  const first = choice.stages.filter(({ name }) => name === "build");
  // The platforms fill all processors by themselves. Beside the tests with real processes, each of them took
  // up to twenty times as long, and so did those tests.
  const last = choice.stages.filter(({ name }) => name === "platforms");
  const stages = choice.stages.filter((stage) => !first.includes(stage) && !last.includes(stage));
  return totalOf([
    await runStages(first, console.log),
    await runInTwoLanes({ ...choice, stages }),
    await runStages(last, console.log),
  ]);
}

/**
 * Runs the tests and `stages`. Whichever lane is free takes the next stage. The tests that often wait come
 * first, so that the stages that only compute use the processors meanwhile.
 */
async function runInTwoLanes(choice: Choice): Promise<Tally> {
  const { stages, paths, isLong } = choice;
  if (paths.length + stages.length === 0) return totalOf([]);
  const isTest = isLong ? /\.test\.ts$/ : /(?<!\.long)\.test\.ts$/;
  const files = readTree().filter(
    ({ path }) => isTest.test(path) && paths.some((each) => isWithin(path, each)),
  );
  const progress = new Progress("test files and checks", files.length + stages.length);
  const testsOf = (name: Project): Stage[] => {
    const part = partOf(paths, name);
    return part.length === 0 ? [] : [{ name, run: () => runVitest(part, choice, progress) }];
  };
  const [pure, others] = [testsOf("pure"), counted(stages, progress)];
  // At their long size the pure tests fill all processors, which makes them the best stage to end with.
  const rest = isLong ? [...others, ...pure] : [...pure, ...others];
  const left = [...testsOf("real"), ...rest].values();
  const lane = (): Promise<Tally> => runStages(left, (line) => progress.print(line));
  const tallies = await Promise.all([lane(), lane()]);
  progress.end();
  return totalOf(tallies);
}
