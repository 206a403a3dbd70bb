import type { Mutant } from "./mutant.ts";
import { type Outcome, type Outcomes, statuses } from "./outcome.ts";

/** The file with the latest outcome of each mutant, as tab-separated values. */
export const recordPath = "scripts/mutants/record.tsv";

/** The text of the record, with a line for each of `mutants` that has an outcome. */
export function formatRecord(mutants: readonly Mutant[], outcomes: Outcomes): string {
  const lines = [["mutant", "status", "caught by", "seed or test"]];
  for (const { id } of mutants) {
    const outcome = outcomes.get(id);
    if (outcome === undefined) continue;
    const cells = [id, outcome.status, outcome.detail, outcome.witness];
    lines.push(cells.map((cell) => cell.replaceAll(/[\t\r\n]+/g, " ")));
  }
  return lines.map((cells) => `${cells.join("\t")}\n`).join("");
}

/** The outcomes in the text of a record. */
export function parseRecord(text: string): Map<string, Outcome> {
  const outcomes = new Map<string, Outcome>();
  for (const line of text.trimEnd().split("\n").slice(1)) {
    const [id = "", word, detail = "", witness = ""] = line.split("\t");
    const status = statuses.find((each) => each === word) ?? "unproven";
    outcomes.set(id, { status, witness, detail });
  }
  return outcomes;
}
