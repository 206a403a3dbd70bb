import type { Mutant } from "../mutant.ts";

const limiter = "packages/coordinate/src/limits/local-limiter.ts";
const sender = "packages/coordinate/src/limits/tally-sender.ts";
const share = "packages/coordinate/src/limits/share.ts";
const shares = "packages/coordinate/src/limits/shares.ts";
const tally = "packages/coordinate/src/limits/tally.ts";
const reader = "packages/coordinate/src/limits/table-reader.ts";
const context = "packages/store/src/member/context.ts";
const inScenario = {
  property: "LIN",
  level: "unit",
  tests: ["packages/sim/test/platform/tolerance.test.ts"],
} as const;

/** Bugs in rate limits with a tolerance. */
export const toleranceMutants: readonly Mutant[] = [
  {
    id: "K52-counts-under-way-forgotten",
    ...inScenario,
    patches: [{ file: tally, find: "this.unsent + this.sending + ", replace: "this.unsent + " }],
    why: "A process uses its share again as soon as it has sent its count, before it knows a newer one.",
  },
  {
    id: "K52-share-grows-unchecked",
    ...inScenario,
    patches: [{ file: shares, find: "if (grows)", replace: "if (false)" }],
    why: "Processes that start together all take the same free part of the tolerance.",
  },
  {
    id: "K52-record-ends-before-window",
    ...inScenario,
    patches: [{ file: share, find: "(parts > 0 ? windowMs : 0)", replace: "0" }],
    why: "The share of a killed process is used again in the window whose calls it never reported.",
  },
  {
    id: "K52-larger-share-with-old-count",
    ...inScenario,
    patches: [{ file: tally, find: "revision >= grownAt && ", replace: "" }],
    why: "A process spends a part of the tolerance on a window on which its last holder has spent it.",
  },
  {
    id: "K52-share-never-lapses",
    ...inScenario,
    patches: [{ file: shares, find: ") < validMs;", replace: ") < Infinity;" }],
    why: "A process goes on using a share that has passed to others.",
  },
  {
    id: "K52-leaves-without-its-counts",
    ...inScenario,
    patches: [{ file: limiter, find: "this.#sender.drain()", replace: "Promise.resolve()" }],
    why: "An instance that leaves does not report the calls that it has just allowed.",
  },
  {
    id: "K53-unknown-count-repeated",
    ...inScenario,
    patches: [{ file: sender, find: 'error.outcome !== "not-applied" || ', replace: "" }],
    why: "A count whose answer was lost is sent again, so its calls count twice.",
  },
  {
    id: "K53-refuses-until-window-ends",
    ...inScenario,
    patches: [
      { file: tally, find: "const refusingMs = 1000;", replace: "const refusingMs = Infinity;" },
    ],
    why: "A process goes on refusing a visitor whose window another process has reset.",
  },
  {
    id: "K53-expired-key-stays-in-table",
    ...inScenario,
    patches: [
      { file: context, find: "this.counters.onExpired(versions)", replace: "void versions" },
    ],
    why: "The table goes on showing a window that has ended.",
  },
  {
    id: "K53-table-alone-refuses",
    ...inScenario,
    patches: [{ file: reader, find: "? this.#current : never", replace: "? now : never" }],
    why: "A member that is cut off goes on refusing a visitor whose window was reset.",
  },
];
