import { isSafetyMutant, type Mutant } from "./mutant.ts";
import type { StartReport } from "./seeds-process.ts";
import { detectorsOf, isCaught, isClean, medianSeedCount, type Verdict } from "./verdict.ts";

/** The result of one mutant. */
export interface MutantResult {
  readonly mutant: Mutant;
  readonly verdict: Verdict;
  /** The result of the exhaustive search of small worlds; undefined for a mutant that it need not find. */
  readonly exploration: Verdict | undefined;
}

/** The result for the unmodified code, at one level or with certain tests. */
export interface UnmutatedResult {
  readonly what: string;
  readonly verdict: Verdict;
}

/**
 * The result of a mutant in one word. `caught`: from every start, and also by the exhaustive search if that
 * must find it. `survived`: from at least one start, or in that search. `absent`: the level that must catch
 * it does not exist. `broken`: it does not run at all.
 */
export type MutantStatus = "caught" | "survived" | "absent" | "broken";

/** The status of a mutant. */
export function statusOf({ verdict, exploration }: MutantResult): MutantStatus {
  if (verdict.kind === "absent" || verdict.kind === "broken") return verdict.kind;
  const isFound = isCaught(verdict);
  if (exploration === undefined || exploration.kind === "absent") {
    return isFound ? "caught" : "survived";
  }
  if (exploration.kind === "broken") return "broken";
  return isFound && isCaught(exploration) ? "caught" : "survived";
}

/** Whether this result must be fixed before anything else. */
export function isAlarming(result: MutantResult): boolean {
  const status = statusOf(result);
  return status === "broken" || (status === "survived" && isSafetyMutant(result.mutant));
}

/** What caught a mutant, most frequent first; if nothing did, the reason. */
export function catchersOf({ verdict, exploration }: MutantResult): string {
  const catchers = describe(verdict);
  if (exploration === undefined || exploration.kind === "absent") return catchers;
  return `${catchers}; search: ${describe(exploration)}`;
}

function describe(verdict: Verdict): string {
  switch (verdict.kind) {
    case "seeds": {
      const detectors = detectorsOf(verdict.starts);
      return detectors.length === 0 ? "nobody" : detectors.join(", ");
    }
    case "tests":
      return verdict.failed === undefined ? "no test" : `test “${verdict.failed}”`;
    case "absent":
      return "the level does not exist yet";
    case "broken":
      return verdict.reason;
  }
}

/** The median and maximum number of seeds that it took, and from how many starts, if not from all. */
export function seedsOf({ verdict }: MutantResult): string {
  if (verdict.kind !== "seeds") return "";
  const { starts } = verdict;
  const found = starts.filter(({ failure }) => failure !== undefined);
  const median = medianSeedCount(starts);
  if (median === undefined) return "";
  const most = Math.max(...found.map(({ seedCount }) => seedCount));
  const range = `${median} (≤ ${most})`;
  return found.length === starts.length ? range : `${range} in ${found.length} of ${starts.length}`;
}

const idWidth = 44;

/** One line of the table for the terminal. */
export function lineOf(result: MutantResult): string {
  const { id, property, level } = result.mutant;
  const status = statusOf(result);
  const mark = isAlarming(result) ? status.toUpperCase() : status;
  const columns = [
    mark.padEnd(9),
    id.padEnd(idWidth),
    property.padEnd(6),
    level.padEnd(6),
    seedsOf(result).padEnd(26),
    catchersOf(result),
  ];
  return columns.join("").trimEnd();
}

/** One line about the unmodified code: clean, or what was found, with the seed. */
export function lineOfUnmutated({ what, verdict }: UnmutatedResult): string {
  if (verdict.kind === "absent") return `absent   ${what}`;
  if (isClean(verdict)) return `clean    the code as it is, ${what}`;
  const found = verdict.kind === "seeds" ? verdict.starts.map(findingOf) : [findingIn(verdict)];
  return `FAILED   the code as it is, ${what}: ${found.filter((text) => text !== "").join("; ")}`;
}

function findingOf({ start, seedCount, failure }: StartReport): string {
  return failure === undefined ? "" : `seed ${start + seedCount - 1}: ${failure.message}`;
}

function findingIn(verdict: Verdict): string {
  if (verdict.kind === "tests") return verdict.failed ?? "";
  return verdict.kind === "broken" ? verdict.reason : "";
}

/** The last line: the number of mutants for each result. */
export function summaryOf(statuses: readonly string[]): string {
  const counts = new Map<string, number>();
  for (const status of statuses) counts.set(status, (counts.get(status) ?? 0) + 1);
  const parts = [...counts].map(([status, count]) => `${count} ${status}`);
  return `${statuses.length} mutants: ${parts.join(", ")}`;
}

/** All results, for programs. */
export function jsonOf(
  unmutated: readonly UnmutatedResult[],
  results: readonly MutantResult[],
): string {
  const mutants = results.map((result) => {
    const { mutant, verdict, exploration } = result;
    const { id, rows, property, level } = mutant;
    return { id, rows, property, level, status: statusOf(result), verdict, exploration };
  });
  return `${JSON.stringify({ unmutated, mutants }, undefined, 2)}\n`;
}
