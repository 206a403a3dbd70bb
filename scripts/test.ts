import { Progress } from "./progress.ts";
import { counted, runStages, type Stage, summary, type Tally, totalOf } from "./stage.ts";
import { checks } from "./stages.ts";
import { type Choice, choiceOf } from "./suite/choice.ts";
import { isWithin, partOf, type Project } from "./suite/projects.ts";
import { readTree } from "./tree.ts";
import { runVitest } from "./vitest-run.ts";

// To save time, `npm test` patches Node.js: its workers get flags of V8, and the processes that tests start
// load cached bytecode and optimize later. With `LONG=1`, only tests that just compute keep the flags, and
// only the processes of the upgrade tests optimize later. Transpiled files and the bytecode are cached in
// node_modules, until the next `npm ci`.

/**
 * The tests of these folders are left to whichever lane is free, so that both lanes end at about the same
 * time. They run little of the code that the others do, so a second process compiles little again.
 */
const apart = ["packages/wal", "packages/wire"];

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

/**
 * Runs the tests and `stages` in two lanes. One has the tests that only compute, which run from source and so
 * need not wait for the build. The other has the build, and then the tests that run what it makes. Whichever
 * lane is free takes the next of the other stages.
 */
async function run({ stages, paths }: Choice): Promise<Tally> {
  if (paths.length + stages.length === 0) return totalOf([]);
  const isTest = /(?<!\.long)\.test\.ts$/;
  const files = readTree().filter(
    ({ path }) => isTest.test(path) && paths.some((each) => isWithin(path, each)),
  );
  const progress = new Progress("test files and checks", files.length + stages.length);
  const testsOf = (name: string, part: readonly string[]): Stage[] =>
    part.length === 0 ? [] : [{ name, run: () => runVitest(part, progress) }];
  const late = partOf(paths, "pure").filter((path) => apart.some((each) => isWithin(path, each)));
  const inOrder = (some: Iterable<Stage>): Promise<Tally> =>
    runStages(some, (line) => progress.print(line));
  const all = counted(stages, progress);
  const built = inOrder(all.filter(({ name }) => name === "build"));
  const others = [...all.filter(({ name }) => name !== "build"), ...testsOf("log", late)].values();
  const lane = async (project: Project): Promise<Tally> => {
    if (project === "real") await built;
    const own = partOf(paths, project).filter((path) => !late.includes(path));
    const tests = await inOrder(testsOf(project, own));
    await built;
    return totalOf([tests, await inOrder(others)]);
  };
  const tallies = await Promise.all([built, lane("real"), lane("pure")]);
  progress.end();
  return totalOf(tallies);
}
