import type { Mutant, TestedMutant } from "./mutant.ts";

const room = "packages/runtime/src/leadership";

type Catchers = Pick<TestedMutant, "property" | "level" | "tests">;
const table: Catchers = { property: "AVAIL", level: "unit", tests: [`${room}/rule.test.ts`] };
const history: Catchers = { ...table, tests: [`${room}/history.test.ts`] };
const group: Catchers = { ...table, tests: ["packages/runtime/test/handover.test.ts"] };

/** Bugs in the choice of a leader, and in handing over to it. */
export const leadershipMutants: readonly Mutant[] = [
  {
    id: "E27-sick-member-preferred",
    ...table,
    patches: [
      {
        file: `${room}/rule.ts`,
        find: "each, slow.includes(one.id))",
        replace: "each, false)",
      },
    ],
    why: "A priority returns the leadership to a slow member after one fast period.",
  },
  {
    id: "E27-distance-overrides-choice",
    ...table,
    patches: [{ file: `${room}/rule.ts`, find: "wasChosen || ", replace: "" }],
    why: "The leadership leaves the region to which an operator has moved it.",
  },
  {
    id: "E27-member-lost-for-another",
    ...table,
    patches: [{ file: `${room}/rule.ts`, find: "losesNobody(situation, one),", replace: "true," }],
    why: "The leadership circles among voters that each miss a member.",
  },
  {
    id: "E27-no-wait-after-futile-handovers",
    ...history,
    patches: [
      { file: `${room}/history.ts`, find: "futileCount < 2 ?", replace: "futileCount < 99 ?" },
    ],
    why: "A slowness that comes with the role moves the leadership for ever.",
  },
  {
    id: "E27-successor-not-asked",
    ...group,
    patches: [
      {
        file: `${room}/handover.ts`,
        find: "((isAnswerDue && !isFinal) || mayChange) && !isOverdue",
        replace: "mayChange && !isOverdue",
      },
    ],
    why: "A leader that shuts down chooses the first voter that answers, although it replays its log.",
  },
  {
    id: "E27-no-second-successor",
    ...group,
    patches: [
      {
        file: `${room}/handover.ts`,
        find: "if (isWilling(to)) return;",
        replace: "if (network.contacts.isConnected(to)) return;",
      },
    ],
    why: "Writes wait for an election timeout if the successor hangs.",
  },
  {
    id: "E27-removed-leader-ignores-rule",
    ...group,
    patches: [
      { file: `${room}/leadership.ts`, find: "successors[0] ?? message.to", replace: "message.to" },
    ],
    why: "A leader that leaves asks a voter that declines, and the group waits for an election.",
  },
  {
    id: "E27-cut-link-unnoticed",
    ...group,
    patches: [
      {
        file: `${room}/inquiry.ts`,
        find: "if (lost.length > 0) this.#ask",
        replace: "if (lost.length < 0) this.#ask",
      },
    ],
    why: "All calls at one member fail, although another voter reaches it.",
  },
  {
    id: "E27-sound-group-surveyed",
    ...group,
    patches: [
      { file: `${room}/inquiry.ts`, find: "this.isSurveying || needsReports", replace: "true" },
    ],
    why: "A sound group sends three times as many messages.",
  },
];
