import { parseArgs } from "node:util";
import { type CampaignOptions, defaultSeedCountMax } from "./campaign.ts";
import { type Mutant, rowsOf } from "./mutant.ts";

/** The options of a run of the mutants. */
export interface MutantOptions extends CampaignOptions {
  /** Whether to run a mutant. */
  readonly isChosen: (mutant: Mutant) => boolean;
  /** How many processes run at the same time. At least 1. */
  readonly jobCount: number;
  /** Whether to leave out the mutants that the record has as caught. */
  readonly resume: boolean;
  /** Whether to record the results. */
  readonly write: boolean;
}

/**
 * How to use the command.
 *
 * - `--jobs` runs so many mutants at a time, and `--seeds` gives up a search after so many seeds.
 * - `--after-test` trusts that the recorded tests and the exhaustive searches pass without a mutant.
 * - `--statistics` searches once from each of five seeds, which takes hours. Only this option updates the
 *   record's column "seeds needed", so its figures can be from older code.
 * - `--write` records the outcomes, and `--resume` leaves out the mutants that the
 *   record has as caught.
 */
export const usage: string =
  "usage: node scripts/mutants.ts [--only ROW|LEVEL|NAME,…] [--jobs N] [--seeds N] [--statistics]" +
  " [--after-test] [--write] [--resume]";

/** Parses the command line. Throws `TypeError` if it is invalid. */
export function parseOptions(args: readonly string[]): MutantOptions {
  const {
    only,
    jobs,
    seeds,
    "after-test": afterTest,
    ...flags
  } = parseArgs({
    args: [...args],
    options: {
      only: { type: "string" },
      jobs: { type: "string", default: "2" },
      seeds: { type: "string", default: String(defaultSeedCountMax) },
      statistics: { type: "boolean", default: false },
      "after-test": { type: "boolean", default: false },
      resume: { type: "boolean", default: false },
      write: { type: "boolean", default: false },
    },
  }).values;
  const words = only?.split(",");
  return {
    isChosen: (mutant) => words === undefined || words.some((word) => matches(mutant, word)),
    jobCount: count(jobs),
    seedCountMax: count(seeds),
    afterTest,
    ...flags,
  };
}

function matches(mutant: Mutant, word: string): boolean {
  const isName = word.includes("-") && mutant.id.startsWith(word);
  return isName || mutant.level === word || rowsOf(mutant).includes(word);
}

function count(text: string): number {
  if (!/^[1-9]\d{0,14}$/.test(text)) throw new TypeError(`not a number of at least 1: ${text}`);
  return Number(text);
}
