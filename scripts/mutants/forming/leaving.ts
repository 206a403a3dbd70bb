import type { Mutant } from "../mutant.ts";
import { patch, scenarios } from "./parts.ts";

const catchers = scenarios("leaving");

/** Bugs that show when instances stop, and when they return. */
export const leavingMutants: readonly Mutant[] = [
  {
    id: "F9-ready-too-soon",
    property: "LIN",
    ...catchers,
    patches: [
      patch(
        "reporter",
        "this.mayGo ||= mayGo;",
        "this.mayGo ||= mayGo; this.isCaughtUp = this.mayBeReady = true;",
      ),
    ],
    why: "An instance is ready before it has the data.",
  },
  {
    id: "F9-last-voter-goes",
    property: "DUR",
    ...catchers,
    patches: [
      patch(
        "rules/voters",
        "if (leaver.lasts || !plan.voters.includes(leaver.id)) return true;",
        "return true;",
      ),
    ],
    why: "The voters go while the only instance that stays is catching up.",
  },
  {
    id: "F10-leaver-has-no-heir",
    property: "AVAIL",
    ...catchers,
    patches: [patch("rules/voters", "(spare) => isUrgent || ", "(spare) => ")],
    why: "A learner that has just caught up does not replace a leaver.",
  },
  {
    id: "F12-reads-answered-locally",
    property: "LIN",
    ...catchers,
    patches: [
      patch("facade", "replica.read(query, left)", 'replica.read(query, { consistency: "local" })'),
    ],
    why: "An instance that is cut off, and perhaps removed, answers linearizable reads from its old state.",
  },
];
