import type { Bound } from "./bound.ts";
import { explore, type ExploreOptions, type ExploreReport } from "./explore.ts";

/** An exploration that every change to the core must pass. */
export interface StandardExploration {
  readonly bound: Bound;
  readonly options: ExploreOptions;
}

const anything = { duplicates: Infinity, heartbeats: Infinity } as const;
const once = { duplicates: 0, heartbeats: 0 } as const;

/**
 * Explorations that take a few seconds each, and are all complete. Together they find the classic mistakes.
 * They cover two nodes, whatever happens; three nodes in one term, with slow disks and a crash; elections of
 * three nodes over two terms, with any network behaviour (Figure 8 with its shortest logs); and three nodes
 * that commit a command over two terms, with fast disks.
 */
export const standardExplorations: readonly StandardExploration[] = [
  { bound: { nodes: 2, terms: 2, entries: 1, crashes: 1, ...anything }, options: {} },
  { bound: { nodes: 3, terms: 1, entries: 1, crashes: 1, ...once }, options: {} },
  { bound: { nodes: 3, terms: 2, entries: 0, crashes: 0, ...anything }, options: { writesMax: 0 } },
  { bound: { nodes: 3, terms: 2, entries: 1, crashes: 0, ...once }, options: { writesMax: 0 } },
];

/**
 * Runs `explorations` one after the other, and returns what each one covered. Throws the first
 * `Counterexample` that is found.
 */
export function exploreStandard(
  explorations: readonly StandardExploration[] = standardExplorations,
): readonly ExploreReport[] {
  return explorations.map(({ bound, options }) => explore(bound, options));
}
