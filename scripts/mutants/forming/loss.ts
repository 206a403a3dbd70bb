import type { Mutant } from "../mutant.ts";
import { patch, scenarios } from "./parts.ts";

const catchers = scenarios("loss");

/** Bugs that show when a majority is gone. */
export const lossMutants: readonly Mutant[] = [
  {
    id: "F3-leaderless-group-overlooked",
    property: "DUR",
    ...catchers,
    patches: [
      patch(
        "rules/view",
        '"answered" ? [probe.announcement]',
        '"answered" && !(probe.announcement.member?.leaderlessMs > 1000) ? [probe.announcement]',
      ),
    ],
    why: "Empty instances found a group beside the survivor of one that has no leader.",
  },
  {
    id: "F3-continues-unasked",
    property: "DUR",
    ...catchers,
    patches: [patch("rules/loss", "? lossWaitMs : Infinity", "? lossWaitMs : lossWaitMs")],
    why: "A survivor continues its group although nobody has accepted a loss of writes.",
  },
  {
    id: "F17-founding-untold",
    property: "DUR",
    ...catchers,
    patches: [patch("notices", "warning !== undefined", "false")],
    why: "An empty store takes the place of a lost one without a word.",
  },
  {
    id: "F17-worst-log-continues",
    property: "DUR",
    ...catchers,
    patches: [patch("rules/loss", "aheadOf(b.member, a.member)", "aheadOf(a.member, b.member)")],
    why: "The group goes on from a log that lacks writes which another survivor has.",
  },
  {
    id: "F18-founded-from-one",
    property: "LIN",
    ...catchers,
    patches: [patch("logs", "origin, restoredIndex: 1 }", "origin }")],
    why: "A founded group gives out the fences of the last one again.",
  },
  {
    id: "F18-continued-from-behind",
    property: "LIN",
    ...catchers,
    patches: [patch("logs", "restoredIndex: lastIndex + 1,", "")],
    why: "A continued group gives out fences again that its log had missed.",
  },
  {
    id: "F19-continues-at-once",
    property: "DUR",
    ...catchers,
    patches: [
      patch(
        "rules/loss",
        "leaderlessMs >= orderDueMs(own, policy, view)",
        "leaderlessMs >= times.leaderless",
      ),
    ],
    why: "A stale machine that wakes up first leads a group of its own.",
  },
];
