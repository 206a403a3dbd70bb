import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { isUnmutatedClean, tryMutants, tryUnmutated } from "./mutants/campaign.ts";
import { catalogue } from "./mutants/catalogue.ts";
import { parseOptions, usage } from "./mutants/options.ts";
import { Build } from "./mutants/packages.ts";
import { pageOf, pagePath } from "./mutants/page.ts";
import { formatRecord, outcomeOf, parseRecord, recordPath } from "./mutants/record.ts";
import {
  isAlarming,
  jsonOf,
  lineOf,
  lineOfUnmutated,
  type MutantResult,
  statusOf,
  summaryOf,
} from "./mutants/result.ts";
import { subjects } from "./mutants/rows.ts";
import type { Range } from "./mutants/trial.ts";
import { Progress } from "./progress.ts";
import { root } from "./tree.ts";

/**
 * `npm run mutants`: puts each bug of the catalogue into a copy of the code, and lets the simulator or the
 * tests find it. The exit status is 1 if a bug that can harm users survives, or if the unmodified code fails.
 */
async function main(args: readonly string[]): Promise<number> {
  const { isChosen, jobCount, range, json, write } = parseOptions(args);
  const mutants = catalogue.filter(isChosen);
  if (mutants.length === 0) throw new TypeError("no mutant is of that name");
  const progress = new Progress("mutants", mutants.length);
  const print = json ? () => undefined : (line: string) => progress.print(line);

  const build = new Build();
  const unmutated = await tryUnmutated(build, mutants, range, jobCount);
  for (const result of unmutated) print(lineOfUnmutated(result));
  const results = await tryMutants(build, mutants, range, jobCount, (result) => {
    progress.advance();
    print(lineOf(result));
    // At once, so that nothing is lost if this run is interrupted.
    if (write) record(result, range);
  });
  print(summaryOf(results.map(statusOf)));
  progress.end();
  if (json) process.stdout.write(jsonOf(unmutated, results));
  return isUnmutatedClean(unmutated) && !results.some(isAlarming) ? 0 : 1;
}

/** Adds `result` to the record, which keeps those of other mutants, and writes the page anew. */
function record(result: MutantResult, range: Range): void {
  const outcomes = parseRecord(readFileSync(join(root, recordPath), "utf8"));
  outcomes.set(result.mutant.id, outcomeOf(result));
  writeFileSync(join(root, recordPath), formatRecord(catalogue, outcomes));
  writeFileSync(join(root, pagePath), pageOf(subjects, catalogue, outcomes, range));
}

try {
  process.exitCode = await main(process.argv.slice(2));
} catch (error) {
  if (!(error instanceof TypeError)) throw error;
  console.error(`${error.message}\n${usage}`);
  process.exitCode = 2;
}
