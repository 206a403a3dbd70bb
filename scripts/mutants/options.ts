import { parseArgs } from "node:util";
import { type CampaignOptions, defaultSeedCountMax } from "./campaign.ts";
import { type Mutant, rowsOf } from "./mutant.ts";

/** The options of a run of the mutants. */
export interface MutantOptions extends CampaignOptions {
  /** Whether to run a mutant. */
  readonly isChosen: (mutant: Mutant) => boolean;
  /** How many processes run at the same time. At least 1. */
  readonly jobCount: number;
  /** Whether to record the results. */
  readonly write: boolean;
}

/**
 * How to use the command.
 *
 * - `--only` and `--except` also take `platforms`: the mutants that the tests of simulated platforms and hosts catch.
 * - `--jobs` runs so many mutants at a time, and `--seeds` gives up a search after so many seeds.
 * - `--after-test` trusts that the recorded tests and the exhaustive searches pass without a mutant.
 * - `--write` records the outcomes.
 */
export const usage: string =
  "usage: node scripts/mutants.ts [--only|--except ROW|LEVEL|NAME,…] [--jobs N] [--seeds N] [--after-test] [--write]";

const ofPlatforms = /\/sim\/test\/(platform|services)\//;

/** Parses the command line. Throws `TypeError` if it is invalid. */
export function parseOptions(args: readonly string[]): MutantOptions {
  const {
    only,
    except,
    jobs,
    seeds,
    "after-test": afterTest,
    ...flags
  } = parseArgs({
    args: [...args],
    options: {
      only: { type: "string" },
      except: { type: "string" },
      jobs: { type: "string", default: "2" },
      seeds: { type: "string", default: String(defaultSeedCountMax) },
      "after-test": { type: "boolean", default: false },
      write: { type: "boolean", default: false },
    },
  }).values;
  return {
    isChosen: (mutant) => (isAmong(mutant, only) ?? true) && isAmong(mutant, except) !== true,
    jobCount: count(jobs),
    seedCountMax: count(seeds),
    afterTest,
    ...flags,
  };
}

function isAmong(mutant: Mutant, words: string | undefined): boolean | undefined {
  return words?.split(",").some((word) => matches(mutant, word));
}

function matches(mutant: Mutant, word: string): boolean {
  if (word === "platforms") return mutant.level === "unit" && ofPlatforms.test(mutant.tests.join());
  const isName = word.includes("-") && mutant.id.startsWith(word);
  return isName || mutant.level === word || rowsOf(mutant).includes(word);
}

function count(text: string): number {
  if (!/^[1-9]\d{0,14}$/.test(text)) throw new TypeError(`not a number of at least 1: ${text}`);
  return Number(text);
}
