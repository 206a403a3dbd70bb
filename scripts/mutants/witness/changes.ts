import type { Mutant } from "../mutant.ts";
import { changes, keeper, runtime } from "./catchers.ts";

/** Bugs in how commands pause for a change of the voters, and in what a new leader concludes from that. */
export const witnessChangeMutants: readonly Mutant[] = [
  {
    id: "M19-change-awaits-commit-only",
    ...keeper,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/witness/voter-changes.ts`,
        find: "votersLacking(voters, this.#rooms.node.lastIndex,",
        replace: "votersLacking(voters, this.#rooms.node.commitIndex,",
      },
    ],
    why: "A new voter lacks what the old voters commit together with the change.",
  },
  {
    id: "M19-every-leader-pauses",
    ...keeper,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/witness/pausing-terms.ts`,
        find: "?? Infinity",
        replace: "?? 0",
      },
    ],
    why: "A new leader relies on a pause that its predecessor of an earlier release has not made.",
  },
  {
    id: "M19-pause-covers-whole-term",
    ...keeper,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/witness/pausing-terms.ts`,
        find: "this.#indexes.set(term, index);",
        replace: "this.#indexes.set(term, 0);",
      },
    ],
    why: "A new leader relies on a pause for a change that was proposed before the witness was known.",
  },
  {
    id: "M19-applied-joint-ignored",
    ...keeper,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/witness/group-view.ts`,
        find: "isJoint(confState) ? inJoint(confState) : []",
        replace: "[]",
      },
    ],
    why: "The witness skips what only the old voters of a joint configuration have.",
  },
  {
    id: "M20-pausing-term-forgotten",
    ...changes,
    property: "LIVE",
    patches: [
      {
        file: `${runtime}/witness/parts.ts`,
        find: "this.#pausingTerms.add({ term, index });",
        replace: ";",
      },
    ],
    why: "After the loss of a site, a new leader waits for the voters of that site.",
  },
  {
    id: "M20-commands-never-pause",
    ...changes,
    property: "LIVE",
    patches: [
      {
        file: `${runtime}/witness/voter-changes.ts`,
        find: "return this.#mayBeJoint || this.#pause.isOn;",
        replace: "return this.#mayBeJoint;",
      },
    ],
    why: "Under steady writes, the new voters never have the whole log.",
  },
  {
    id: "M20-commands-pass-in-joint",
    ...keeper,
    property: "LIVE",
    patches: [
      {
        file: `${runtime}/witness/voter-changes.ts`,
        find: "return this.#mayBeJoint || this.#pause.isOn;",
        replace: "return this.#pause.isOn;",
      },
    ],
    why: "The witness falls behind in a joint configuration, where it may be unable to skip.",
  },
  {
    id: "M20-pause-never-ends",
    ...keeper,
    property: "LIVE",
    patches: [
      {
        file: `${runtime}/witness/pause.ts`,
        find: "(this.isEnding || !this.#isRequested)",
        replace: "!this.#isRequested",
      },
    ],
    why: "Commands wait for as long as a change does.",
  },
  {
    id: "M20-pause-outlasts-change",
    ...keeper,
    property: "LIVE",
    patches: [
      {
        file: `${runtime}/witness/pause.ts`,
        find: "(this.isEnding || !this.#isRequested)",
        replace: "this.isEnding",
      },
    ],
    why: "Commands wait for a change that was given up.",
  },
  {
    id: "M20-pause-without-backoff",
    ...keeper,
    property: "LIVE",
    patches: [
      {
        file: `${runtime}/witness/pause.ts`,
        find: 'this.#enter("backing-off")',
        replace: 'this.#enter("idle")',
      },
    ],
    why: "One pause in vain follows the other, and no command passes.",
  },
  {
    id: "M20-pause-for-full-witness",
    ...changes,
    property: "LIVE",
    patches: [
      {
        file: `${runtime}/witness/voter-changes.ts`,
        find: "if (offer.bytes > 0) return undefined;",
        replace: "if (offer.bytes >= 0) return undefined;",
      },
    ],
    why: "Commands wait for a change to a witness without room, or that witness gets a vote.",
  },
  {
    id: "M20-pause-for-distant-voter",
    ...keeper,
    property: "LIVE",
    patches: [
      {
        file: `${runtime}/witness/voter-changes.ts`,
        find: "matchIndex >= closeIndex &&",
        replace: "",
      },
    ],
    why: "Commands wait for a voter that is too far behind to catch up meanwhile.",
  },
  {
    id: "M20-pause-for-silent-voter",
    ...keeper,
    property: "LIVE",
    patches: [
      {
        file: `${runtime}/witness/voter-changes.ts`,
        find: "this.#isPresent(id))",
        replace: "true)",
      },
    ],
    why: "Commands wait for a voter that is down.",
  },
  {
    id: "M20-change-ignores-witness",
    ...keeper,
    property: "LIVE",
    patches: [
      {
        file: `${runtime}/witness/voter-changes.ts`,
        find: "this.#awaitsWitness(change) ? witness : undefined",
        replace: "undefined",
      },
    ],
    why: "The witness enters a joint configuration with a backlog, which it may be unable to skip.",
  },
  {
    id: "M20-change-awaits-slow-witness",
    ...keeper,
    property: "LIVE",
    patches: [
      {
        file: `${runtime}/witness/voter-changes.ts`,
        find: " && !this.#pause.isEnding",
        replace: "",
      },
    ],
    why: "A witness that lags keeps every member from being replaced.",
  },
  {
    id: "M20-awaited-witness-skips-late",
    ...changes,
    property: "LIVE",
    patches: [
      {
        file: `${runtime}/witness/feed.ts`,
        find: "this.isUrgent || this.isAwaited",
        replace: "this.isUrgent",
      },
    ],
    why: "Commands wait while the backlog of the witness crosses its link.",
  },
  {
    id: "M20-pause-reorders-commands",
    ...changes,
    property: "LIN",
    patches: [
      {
        file: `${runtime}/calls/proposals.ts`,
        find: "else if (this.#rooms.members.isBootstrapping)",
        replace:
          'else if (this.#rooms.members.isBootstrapping || this.#rooms.witnesses.keeper?.checkCommand(0) === "wait")',
      },
    ],
    why: "Forwarded commands wait outside the ordered queue, and later ones pass them when the pause ends.",
  },
  {
    id: "M20-failover-awaits-answers",
    ...keeper,
    property: "LIVE",
    patches: [
      {
        file: `${runtime}/witness/keeper.ts`,
        find: " || this.#takesEntries(id);",
        replace: ";",
      },
    ],
    why: "A failover waits for the answer of a member outside its majority.",
  },
];
