import type { Mutant } from "../mutant.ts";
import { leading, runtime, simulated } from "./catchers.ts";

/** Bugs in when a witness leads and in who takes one, and in the option `ifTerm`. */
export const witnessRoleMutants: readonly Mutant[] = [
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
