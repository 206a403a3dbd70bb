import type { Mutant } from "../mutant.ts";
import { patch, scenarios } from "./parts.ts";

const catchers = scenarios("voters");

/** Bugs in who votes, and who stays a member. */
export const voterMutants: readonly Mutant[] = [
  {
    id: "F7-promoted-beside-dead-voter",
    property: "AVAIL",
    ...catchers,
    patches: [
      patch(
        "rules/voters",
        "doubtful.length > 0) return voters;",
        "doubtful.length > 0) return [...voters, ...healthy];",
      ),
    ],
    why: "Replacements are promoted while a dead voter remains, and raise the majority.",
  },
  {
    id: "F7-dead-voter-stays",
    property: "AVAIL",
    ...catchers,
    patches: [patch("rules/voters", "voter.silentMs < times.dead", "true")],
    why: "A dead voter keeps its vote, so the next death costs the majority.",
  },
  {
    id: "F8-silence-shrinks-voters",
    property: "AVAIL",
    ...catchers,
    patches: [patch("rules/voters", "next.length < Math.min(3, voters.length)", "false")],
    why: "Slow deaths leave fewer than three voters.",
  },
  {
    id: "F16-id-used-again",
    property: "ES",
    ...catchers,
    patches: [patch("admissions", "id), ...removed)", "id))")],
    why: "The next instance is to get the id of one that was removed.",
  },
  {
    id: "F20-leaver-goes-in-mid-swap",
    property: "DUR",
    ...catchers,
    patches: [
      patch(
        "autopilot",
        "await replica.members.set(plan,",
        "await Promise.race([0, replica.members.set(plan,",
      ),
      patch("autopilot", "isTimeoutFixed: true,\n    });", "isTimeoutFixed: true })]);"),
    ],
    why: "A leaver goes before its change is over, and the next leader needs its vote.",
  },
];
