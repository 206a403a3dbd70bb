import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Campaign } from "./mutants/campaign.ts";
import { catalogue } from "./mutants/catalogue.ts";
import type { Mutant } from "./mutants/mutant.ts";
import { type MutantOptions, parseOptions, usage } from "./mutants/options.ts";
import {
  isAlarming,
  lineOf,
  type Outcomes,
  outcomeOf,
  staleRecordNotice,
  summaryOf,
} from "./mutants/outcome.ts";
import { formatRecord, parseRecord, recordPath } from "./mutants/record.ts";
import { Simulator } from "./mutants/simulator.ts";
import { TestRunner } from "./mutants/test-runner.ts";
import { Progress } from "./progress.ts";
import { root } from "./tree.ts";

// `node scripts/mutants.ts`: patches each bug of the catalogue into the code, and lets the simulator or the tests
// find it. The exit status is 1 if a bug that can harm users survives, or if a mutant is broken.
process.exitCode = await main(process.argv.slice(2));

async function main(args: readonly string[]): Promise<number> {
  let options: MutantOptions;
  try {
    options = parseOptions(args);
    if (!catalogue.some(options.isChosen)) throw new TypeError("no mutant is of that name");
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    console.error(`${error.message}\n${usage}`);
    return 2;
  }
  const chosen = catalogue.filter(options.isChosen);
  const recorded = parseRecord(readFileSync(join(root, recordPath), "utf8"));
  const outcomes = await run(chosen, recorded, options);
  const notice = staleRecordNotice(recorded, outcomes);
  if (notice !== undefined && !options.write) console.error(notice);
  console.log(summaryOf(chosen.map((mutant) => outcomeOf(mutant, outcomes))));
  return chosen.some((mutant) => isAlarming(mutant, outcomeOf(mutant, outcomes))) ? 1 : 0;
}

/** Runs `mutants`, and returns the record with their new outcomes. */
async function run(
  mutants: readonly Mutant[],
  recorded: Outcomes,
  options: MutantOptions,
): Promise<Outcomes> {
  const outcomes = new Map(recorded);
  // The record of an interrupted run must show which mutants the run has not reached.
  for (const mutant of mutants) {
    outcomes.set(mutant.id, { ...outcomeOf(mutant, outcomes), status: "unproven", detail: "" });
  }
  if (options.write) write(outcomes);

  const progress = new Progress("mutants", mutants.length);
  const tests = new TestRunner();
  const campaign = new Campaign(
    { simulator: new Simulator(), tests, catalogue, outcomes },
    options,
  );
  const waiting = mutants.values();
  const job = async (): Promise<void> => {
    for (const mutant of waiting) {
      const outcome = await campaign.run(mutant);
      outcomes.set(mutant.id, outcome);
      if (options.write) write(outcomes);
      progress.print(lineOf(mutant, outcome));
      progress.advance();
    }
  };
  try {
    await Promise.all(Array.from({ length: options.jobCount }, job));
  } finally {
    progress.end();
    await tests.close();
  }
  return outcomes;
}

function write(outcomes: Outcomes): void {
  writeFileSync(join(root, recordPath), formatRecord(catalogue, outcomes));
}
