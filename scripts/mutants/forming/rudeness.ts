import type { Mutant } from "../mutant.ts";
import { patch, scenarios } from "./parts.ts";

const catchers = scenarios("rudeness");

/** Bugs that show when instances are killed, or evicted together. */
export const rudenessMutants: readonly Mutant[] = [
  {
    id: "F24-ready-beside-dead-voter",
    property: "AVAIL",
    ...catchers,
    patches: [patch("rules/voters", " && voters.every(isAble);", ";")],
    why: "The rollout kills the next voter before the last one has been replaced.",
  },
  {
    id: "F25-continues-too-soon",
    property: "DUR",
    ...catchers,
    patches: [patch("rules/claim", "Math.max(lossWaitMs, driftFactor * holdMs)", "holdMs / 2")],
    why: "Survivors continue before the former group must have stopped.",
  },
  {
    id: "F25-lasting-directory-given-up",
    property: "DUR",
    ...catchers,
    patches: [
      patch("rules/lease", "if (other === undefined) return undefined;", "return undefined;"),
    ],
    why: "A group continues without a voter that is going to return with its data.",
  },
  {
    id: "F26-silent-voter-stays",
    property: "AVAIL",
    ...catchers,
    patches: [
      patch(
        "rules/voters",
        "!going.includes(voter) && voter.silentMs < times.dead",
        "!going.includes(voter)",
      ),
    ],
    why: "A voter whose address is silent is never replaced, so the next loss is fatal.",
  },
  {
    id: "F27-newcomer-votes",
    property: "AVAIL",
    ...catchers,
    patches: [patch("rules/voters", "spare.ageMs >= times.seasoned", "true")],
    why: "A version that crashes takes down the one instance that works.",
  },
  {
    id: "F29-last-instances-go",
    property: "DUR",
    ...catchers,
    patches: [patch("rules/voters", "if (leaver.awaitsReplacement) return false;", "")],
    why: "A drain ends all instances before the first replacement has started.",
  },
  {
    id: "F28-single-voter-waits-for-proof",
    property: "AVAIL",
    ...scenarios("rudeness"),
    patches: [patch("rules/voters", " || (length === 1 && expect > 1)", "")],
    why: "A rollout kills the only voter, although three new instances are ready.",
  },
];
