import type { Mutant } from "./mutant.ts";
import { catchersOf, type MutantResult, seedsOf, statusOf } from "./result.ts";

/** The file with the latest outcome of each mutant, as tab-separated values. */
export const recordPath = "scripts/mutants/record.tsv";

/** What is recorded of a mutant that was run, in the words of the table for the terminal. */
export interface Outcome {
  readonly status: string;
  readonly seeds: string;
  readonly catchers: string;
}

/** Outcomes by the id of their mutant. */
export type Outcomes = ReadonlyMap<string, Outcome>;

/** What is recorded of `result`. */
export function outcomeOf(result: MutantResult): Outcome {
  return { status: statusOf(result), seeds: seedsOf(result), catchers: catchersOf(result) };
}

/** The text of the record, with a line for each of `mutants` that has an outcome. */
export function formatRecord(mutants: readonly Mutant[], outcomes: Outcomes): string {
  const lines = [["mutant", "status", "seeds", "caught by"]];
  for (const { id } of mutants) {
    const outcome = outcomes.get(id);
    if (outcome === undefined) continue;
    lines.push([id, outcome.status, outcome.seeds, outcome.catchers.replaceAll(/\s+/g, " ")]);
  }
  return lines.map((cells) => `${cells.join("\t")}\n`).join("");
}

/** The outcomes in the text of a record. */
export function parseRecord(text: string): Map<string, Outcome> {
  const outcomes = new Map<string, Outcome>();
  for (const line of text.trimEnd().split("\n").slice(1)) {
    const [id = "", status = "", seeds = "", catchers = ""] = line.split("\t");
    outcomes.set(id, { status, seeds, catchers });
  }
  return outcomes;
}
