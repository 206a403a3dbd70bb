import { Progress } from "./progress.ts";
import { counted, runStages, type Stage, summary, type Tally, totalOf } from "./stage.ts";
import { checks } from "./stages.ts";
import { type Choice, choiceOf } from "./suite/choice.ts";
import { isWithin, partOf, type Project } from "./suite/projects.ts";
import { readTree } from "./tree.ts";
import { runVitest } from "./vitest-run.ts";

// `npm test`: all tests, or those of some packages, and the checks beside them.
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
  const tally = await run(choice);
  for (const failure of tally.failures) console.log(`FAIL ${failure}`);
  console.log(summary(tally));
  return tally.failures.length === 0 ? 0 : 1;
}

async function run(choice: Choice): Promise<Tally> {
  // Tests run what this stage makes.
  const first = choice.stages.filter(({ name }) => name === "build");
  const stages = choice.stages.filter((stage) => !first.includes(stage));
  return totalOf([await runStages(first, console.log), await runInTwoLanes({ ...choice, stages })]);
}

/**
 * Runs the tests and `stages`. Whichever lane is free takes the next stage. The tests that often wait come
 * first, so that the stages that only compute use the processors meanwhile.
 */
async function runInTwoLanes(choice: Choice): Promise<Tally> {
  const { stages, paths } = choice;
  if (paths.length + stages.length === 0) return totalOf([]);
  const isTest = /(?<!\.long)\.test\.ts$/;
  const files = readTree().filter(
    ({ path }) => isTest.test(path) && paths.some((each) => isWithin(path, each)),
  );
  const progress = new Progress("test files and checks", files.length + stages.length);
  const testsOf = (name: Project): Stage[] => {
    const part = partOf(paths, name);
    return part.length === 0 ? [] : [{ name, run: () => runVitest(part, progress) }];
  };
  const left = [...testsOf("real"), ...testsOf("pure"), ...counted(stages, progress)].values();
  const lane = (): Promise<Tally> => runStages(left, (line) => progress.print(line));
  const tallies = await Promise.all([lane(), lane()]);
  progress.end();
  return totalOf(tallies);
}
