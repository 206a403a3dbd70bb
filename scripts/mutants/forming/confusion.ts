import type { Mutant } from "../mutant.ts";
import { patch, scenarios } from "./parts.ts";

const catchers = scenarios("confusion");

/** Bugs by which one group is taken for another, or a running group for a lost one. */
export const confusionMutants: readonly Mutant[] = [
  {
    id: "F30-listed-address-given-up",
    property: "DUR",
    ...catchers,
    patches: [patch("prober", "!isReached && !isVacant", "false")],
    why: "New instances found an empty group once the old ones have been silent for a while.",
  },
  {
    id: "F31-unreached-overlooked",
    property: "LIN",
    ...catchers,
    patches: [patch("rules/claim", ' ?? unseenIn(view, "the group is not replaced")', "")],
    why: "A survivor continues although discovery names instances that it cannot reach.",
  },
  {
    id: "F32-names-ignored",
    property: "DUR",
    ...catchers,
    patches: [
      patch("rules/service", "if (isOneService(ours.names, theirs.names)) return", "return"),
    ],
    why: "An address that passes to another service merges the two.",
  },
  {
    id: "F33-copy-opened-at-once",
    property: "DUR",
    ...catchers,
    patches: [patch("rules/returner", "hasMoved && !seesOwnGroup ?", "false ?")],
    why: "The copy of an older group's directory replaces the data of the running group.",
  },
  {
    id: "F33-copy-keeps-live-id",
    property: "ES",
    ...catchers,
    patches: [patch("joining", "if (await leader.keepsHearing(id)) return true;", "")],
    why: "The copy of a running member's directory gets no id of its own.",
  },
  {
    id: "F33-old-copy-keeps-id",
    property: "ES",
    ...catchers,
    patches: [patch("joining", "!mayBeCopy || !leader.hearsMajority", "true")],
    why: "An old copy of a dead member's directory votes without that member's promises.",
  },
  {
    id: "F33-copies-vouch",
    property: "DUR",
    ...catchers,
    patches: [patch("rules/returner", " && vouches(other)", "")],
    why: "Two old directories vouch for each other, and replace the running group.",
  },
];
