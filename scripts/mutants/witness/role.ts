import type { Mutant } from "../mutant.ts";
import { founding, group, keeper, leading, runtime, simulated } from "./catchers.ts";

/** Bugs in when a witness leads and in who takes one, and in the option `ifTerm`. */
export const witnessRoleMutants: readonly Mutant[] = [
  {
    id: "M21-empty-one-campaigns",
    ...leading,
    property: "AVAIL",
    patches: [
      {
        file: `${runtime}/witness/witness.ts`,
        find: "this.#components.node.lastIndex === none || ",
        replace: "",
      },
    ],
    why: "A witness founds the group.",
  },
  {
    id: "M21-campaigns-in-lease",
    ...leading,
    property: "LIN",
    patches: [
      { file: "packages/core/src/raft-node.ts", find: " || owesLease(this.#state)", replace: "" },
    ],
    why: "A witness that has restarted asks for votes while a leader may count on it.",
  },
  {
    id: "M21-takes-commands",
    ...simulated,
    property: "LIN",
    patches: [
      {
        file: `${runtime}/loop/inbox.ts`,
        find: " ?? this.#components.witnesses.own?.refusal()",
        replace: "",
      },
    ],
    why: "A witness that leads answers commands with its empty results.",
  },
  {
    id: "M21-changes-members",
    ...leading,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/members/members.ts`,
        find: "const refusal = this.#components.witnesses.own?.refusal();",
        replace: "const refusal = undefined;",
      },
    ],
    why: "A witness that leads changes the members, and nobody checks who has which entries.",
  },
  {
    id: "M21-keeps-leading",
    ...simulated,
    property: "LIVE",
    patches: [
      {
        file: `${runtime}/leadership/evaluation.ts`,
        find: "components.members.isWitness(id) ? components.node.lastIndex : undefined",
        replace: "undefined",
      },
    ],
    why: "Commands wait, although a voter with state could take over.",
  },
  {
    id: "M22-sends-its-snapshot",
    ...group,
    property: "AVAIL",
    patches: [
      {
        file: `${runtime}/snapshots/sender.ts`,
        find: " || this.#components.witnesses.own !== undefined",
        replace: "",
      },
    ],
    why: "A witness that leads tries to send a state that it does not have.",
  },
  {
    id: "M22-member-takes-empty-snapshot",
    ...group,
    property: "SMS",
    patches: [
      {
        file: `${runtime}/snapshots/receiver.ts`,
        find: "isStateless(offer.snapshotId) && options.isWitness !== true",
        replace: "false",
      },
    ],
    why: "A member replaces its state by nothing.",
  },
  {
    id: "M22-kind-changes",
    ...group,
    property: "SMS",
    patches: [
      {
        file: `${runtime}/loop/open-replica.ts`,
        find: "if (isOfWitness(incarnation) === isWitness) return;",
        replace: "return;",
      },
    ],
    why: "A member starts with the directory of a witness.",
  },
  {
    id: "M22-second-witness",
    ...group,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/members/plan.ts`,
        find: "witnesses.length > Math.max(1, witnessesOf(before).length)",
        replace: "false",
      },
    ],
    why: "Two witnesses can be a majority without any state.",
  },
  {
    id: "M22-two-witnesses-found",
    ...founding,
    property: "DUR",
    patches: [
      { file: `${runtime}/members/members.ts`, find: " || this.refusesFounding", replace: "" },
    ],
    why: "A group is founded with two witnesses, although its founders know that.",
  },
  {
    id: "M22-founded-group-refused",
    ...founding,
    property: "AVAIL",
    patches: [
      {
        file: `${runtime}/members/members.ts`,
        find: "if (lastIndex !== none || !this.#isNew() || this.founded !== undefined) return false;",
        replace: "",
      },
    ],
    why: "A group that has data is told to start its nodes with empty directories.",
  },
  {
    id: "M22-only-a-witness-left",
    ...group,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/members/plan.ts`,
        find: "stateCount === 0 && witnesses.length > 0",
        replace: "false",
      },
    ],
    why: "A change removes the last state.",
  },
  {
    id: "M22-entries-from-any-leader",
    ...group,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/witness/witness.ts`,
        find: "this.#isAdmitted || this.#components.node.lastIndex > none",
        replace: "true",
      },
    ],
    why: "A leader of an earlier release makes a voter of a witness.",
  },
  {
    id: "M22-earlier-release-ignored",
    ...group,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/witness/keeper.ts`,
        find: "if (older === undefined) return undefined;",
        replace: "return undefined;",
      },
    ],
    why: "A witness joins a group whose next leader does not know its rules.",
  },
  {
    id: "M22-called-before-answers",
    ...keeper,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/witness/keeper.ts`,
        find: "!mustWait || this.#periodCommitIndex > none",
        replace: "true",
      },
    ],
    why: "A witness takes entries before a member could say that it runs an earlier release.",
  },
  {
    id: "M22-votes-before-answers",
    ...keeper,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/witness/keeper.ts`,
        find: "if (unknown !== undefined) {",
        replace: "if (false) {",
      },
    ],
    why: "A witness gets its vote while a member of an earlier release is down.",
  },
  {
    id: "M22-store-takes-one",
    ...group,
    property: "LIN",
    patches: [
      {
        file: `${runtime}/witness/keeper.ts`,
        find: "return companion?.witnessRefusal;",
        replace: "return undefined;",
      },
    ],
    why: "A store counts a witness that knows nothing of its leases.",
  },
  {
    id: "L18-term-not-checked",
    ...simulated,
    property: "LIN",
    patches: [
      { file: `${runtime}/options/call.ts`, find: " && node.term === ifTerm", replace: "" },
    ],
    why: "A command for one term of a leader takes effect in its next one.",
  },
  {
    id: "L18-forwarded-after-all",
    ...simulated,
    property: "LIN",
    patches: [
      {
        file: `${runtime}/calls/proposals.ts`,
        find: "if (proposal.ifTerm !== undefined && this.#refuseIfOutlived(proposal)) return;",
        replace: "",
      },
    ],
    why: "A deposed leader forwards its late command to its successor.",
  },
];
