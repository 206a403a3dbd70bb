import { maySurvive, type Mutant } from "./mutant.ts";

/**
 * What can become of a mutant.
 *
 * - `caught`: a seed or a test fails with the mutant, and passes without it.
 * - `survived`: the search found no such seed or test.
 * - `broken`: the run proves nothing, because the mutant does not run or the unmodified code fails too.
 * - `unproven`: the mutant has not been run.
 */
export const statuses = ["caught", "survived", "broken", "unproven"] as const;

/** The result of one mutant. A text that does not apply is empty. */
export interface Outcome {
  readonly status: (typeof statuses)[number];
  /** The seed, or the full name of the test, that last caught the mutant. The next run tries it first. */
  readonly witness: string;
  /** What detected the mutant, or else the reason why it was not caught. */
  readonly detail: string;
}

/** Outcomes by the id of their mutant. */
export type Outcomes = ReadonlyMap<string, Outcome>;

/** The outcome of a mutant, which is `unproven` if `outcomes` has none. */
export function outcomeOf({ id }: Mutant, outcomes: Outcomes): Outcome {
  return outcomes.get(id) ?? { status: "unproven", witness: "", detail: "" };
}

/** Whether an outcome makes the command fail. */
export function isAlarming(mutant: Mutant, { status }: Outcome): boolean {
  return status === "broken" || (status === "survived" && !maySurvive(mutant));
}

/** One line of the table for the terminal. */
export function lineOf(mutant: Mutant, outcome: Outcome): string {
  const { id, property, level } = mutant;
  const { status, witness, detail } = outcome;
  const mark = isAlarming(mutant, outcome) ? status.toUpperCase() : status;
  const catcher = level === "unit" ? `test “${witness}”` : `seed ${witness}: ${detail}`;
  const columns = [mark.padEnd(8), id.padEnd(44), property.padEnd(5), level.padEnd(5)];
  return [...columns, status === "caught" ? catcher : detail].join(" ");
}

/** The number of mutants with each status: `3 mutants: 2 caught, 1 survived`. */
export function summaryOf(outcomes: readonly Outcome[]): string {
  const parts = statuses.flatMap((status) => {
    const count = outcomes.filter((outcome) => outcome.status === status).length;
    return count === 0 ? [] : `${count} ${status}`;
  });
  return `${outcomes.length} mutants: ${parts.join(", ")}`;
}

/** Names the mutants that only a search has caught, which takes long. Undefined if there are none. */
export function staleRecordNotice(recorded: Outcomes, outcomes: Outcomes): string | undefined {
  const stale = [...outcomes].filter(([id, { witness }]) => witness !== recorded.get(id)?.witness);
  if (stale.length === 0) return undefined;
  const ids = stale.map(([id]) => id).join();
  return `The record is out of date. To update it: node scripts/mutants.ts --write --only ${ids}`;
}
