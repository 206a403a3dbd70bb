import type { Mutant } from "../mutant.ts";
import { patch, scenarios } from "./parts.ts";

const catchers = scenarios("founding");

/** Bugs by which a second group forms, or none. */
export const foundingMutants: readonly Mutant[] = [
  {
    id: "F1-hook-not-asked",
    property: "ES",
    ...catchers,
    patches: [patch("founding", "if (verdict === true) return", "return")],
    why: "A group is founded whatever mayFound says.",
  },
  {
    id: "F1-founds-at-once",
    property: "ES",
    ...catchers,
    patches: [patch("rules/seeker", "view.stillMs < times.still", "false")],
    why: "The first three that meet found a group, and so do the next three.",
  },
  {
    id: "F1-groups-stay-apart",
    property: "ES",
    ...catchers,
    patches: [patch("rules/member", "if (prevailing !== undefined) return prevailing;", "")],
    why: "Two groups that have met go on side by side.",
  },
  {
    id: "F2-too-few-found",
    property: "ES",
    ...catchers,
    patches: [patch("rules/seeker", "founders.length < expect", "false")],
    why: "An instance that sees nobody founds a group alone.",
  },
  {
    id: "F4-silence-ignored",
    property: "ES",
    ...catchers,
    patches: [
      patch(
        "rules/seeker",
        'unseenIn(view, "no new group is founded")',
        'unseenIn({ ...view, probes: [], unreached: [] }, "")',
      ),
    ],
    why: "A group that does not answer for a moment gets a rival.",
  },
  {
    id: "F4-younger-wins",
    property: "DUR",
    ...catchers,
    patches: [patch("rules/origin", "timeOf(other) - timeOf(one)", "timeOf(one) - timeOf(other)")],
    why: "The group with all the data yields to one that was just founded.",
  },
  {
    id: "F5-failed-discovery-founds",
    property: "ES",
    ...catchers,
    patches: [patch("rules/view", "view.undiscovered !== undefined", "false")],
    why: "A failure of discovery is taken for an empty answer.",
  },
  {
    id: "F23-founds-beside-stranger",
    property: "ES",
    ...catchers,
    patches: [patch("rules/seeker", "if (stranger !== undefined) return stranger;", "")],
    why: "Instances with a wrong name found a group of their own in silence.",
  },
  {
    id: "F23-older-version-joins",
    property: "CRASH",
    ...catchers,
    patches: [patch("joining", "announcement.format < used", "false")],
    why: "A version that cannot read the log becomes a member.",
  },
];
