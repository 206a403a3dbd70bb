import type { Mutant } from "../mutant.ts";
import { simulated } from "./catchers.ts";

const applier = "packages/store/src/machine/applier.ts";
const series = "packages/coordinate/src/front/update-series.ts";
const update = "packages/coordinate/src/front/update.ts";
const tested = { level: "unit", tests: ["packages/coordinate/test/counters.test.ts"] } as const;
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
    id: "K43-window-prolonged",
    ...counting,
    ...tested,
    patches: [
      {
        file: applier,
        find: "ttlMs !== undefined && (lease === noLease || restarts === true)",
        replace: "ttlMs !== undefined",
      },
    ],
    why: "Each increment gives its key a new lease, so a busy counter never expires.",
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
  {
    id: "K44-refused-on-a-guess",
    ...sharing,
    ...tested,
    patches: [
      {
        file: update,
        find: "if (outcome === undefined) return undefined;",
        replace:
          "if (failure) throw failure.error;\n" +
          "    if (outcome === undefined) return undefined;",
      },
    ],
    why: "An update fails because its function has refused a value that was never written.",
  },
];
