import { runStages, type Stage, summary, type Tally, totalOf } from "./stage.ts";
import { checks, longChecks } from "./stages.ts";
import { type Choice, choiceOf } from "./suite/choice.ts";
import { longTestFiles } from "./suite/long.ts";
import { partOf } from "./suite/projects.ts";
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
  const { whole, partly } = longTestFiles(long, readTree);
  const quickTests = testStages("", quick, {});
  const longTests = testStages("long ", [...whole, ...partly], {
    LONG: "1",
    [partlyVariable]: partly.join("\n"),
  });
  return totalOf([
    await runStages(makers, console.log),
    await runInTwoLanes([...quickTests.real, ...quickTests.pure, ...others]),
    await runInTwoLanes([...longTests.real, ...longTests.pure, ...longs]),
    await runStages(last, console.log),
  ]);
}

/** The stages, one at most of each kind, that run the tests in `paths`. */
function testStages(
  prefix: string,
  paths: readonly string[],
  env: Readonly<Record<string, string>>,
): Record<"pure" | "real", readonly Stage[]> {
  const stageOf = (name: string, part: readonly string[]): Stage[] =>
    part.length === 0 ? [] : [{ name: prefix + name, run: () => runVitest(part, env) }];
  return {
    pure: stageOf("pure", partOf(paths, ["pure"])),
    real: stageOf("real", partOf(paths, ["real", "alone"])),
  };
}

/**
 * Whichever lane is free takes the next stage. Those that often wait come first, so that those that only
 * compute use the processors meanwhile.
 */
async function runInTwoLanes(stages: readonly Stage[]): Promise<Tally> {
  const left = stages.values();
  return totalOf(await Promise.all([runStages(left, console.log), runStages(left, console.log)]));
}
