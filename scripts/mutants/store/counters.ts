import type { Mutant } from "../mutant.ts";
import { simulated } from "./catchers.ts";

const applier = "packages/store/src/machine/applier.ts";
const series = "packages/coordinate/src/front/update-series.ts";
const counting = { property: "LIN" } as const;
const sharing = { property: "LIN" } as const;

/** Bugs in counters, rate limits, and updates that share a write. */
export const counterMutants: readonly Mutant[] = [
  {
    id: "K43-maximum-ignored",
    ...counting,
    ...simulated,
    patches: [{ file: applier, find: " || value > max", replace: "" }],
    why: "A full window of a rate limit allows more calls.",
  },
  {
    id: "K44-series-not-compared",
    ...sharing,
    ...simulated,
    patches: [
      {
        file: series,
        find: "...first, success: puts",
        replace: "...first, comparisons: [], success: puts",
      },
    ],
    why: "Updates that share a write undo those of another store.",
  },
  {
    id: "K44-turn-trusted",
    ...sharing,
    ...simulated,
    patches: [
      {
        file: series,
        find: "withTurnRequest(compared, request)",
        replace: "withTurnRequest({ ...compared, comparisons: [] }, request)",
      },
    ],
    why: "An update that asks for a turn compares no revision, and undoes the update of another store.",
  },
];
