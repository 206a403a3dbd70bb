import type { Mutant } from "./mutant.ts";

const transfer = "packages/core/src/leadership-transfer.ts";
const replication = "packages/core/src/replication.ts";
const election = "packages/core/src/election.ts";
const dispatch = "packages/core/src/dispatch.ts";
const raftNode = "packages/core/src/raft-node.ts";
const simulated = { level: "core", explored: false } as const;
const traced = { level: "unit", tests: ["packages/core/test/scenarios.test.ts"] } as const;

/** Bugs in leadership transfers, and in the promises on which lease reads rely. */
export const transferMutants: readonly Mutant[] = [
  {
    id: "L5-restart-forgets-the-promise",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: "packages/core/src/new-state.ts",
        find: "leaderHeardAt: 0,",
        replace: "leaderHeardAt: -complete.electionTimeoutTicks,",
      },
    ],
    why: "A node that starts again votes at once, though it may have confirmed a lease just before.",
  },
  {
    id: "L5-promise-not-renewed",
    property: "LIN",
    ...simulated,
    patches: [{ file: dispatch, find: "state.leaderHeardAt = state.ticks;", replace: "" }],
    why: "Word from the leader does not renew the promise that its leases count on.",
  },
  {
    id: "L5-promise-of-the-present-term",
    property: "LIN",
    ...traced,
    patches: [
      {
        file: dispatch,
        find: "return owesLease(state) || (message.term > state.term && isLoyal(state));",
        replace: "return message.term > state.term && (owesLease(state) || isLoyal(state));",
      },
    ],
    why: "A node that owes a lease, and has come to the term of a candidate otherwise, votes for it.",
  },
  {
    id: "L5-campaign-while-promised",
    property: "LIN",
    ...traced,
    patches: [
      {
        file: raftNode,
        find: 'if (this.#state.role.kind === "leader" || owesLease(this.#state)) return;',
        replace: 'if (this.#state.role.kind === "leader") return;',
      },
    ],
    why: "A node is made to campaign that owes its leader a lease.",
  },
  {
    id: "L6-transfer-leaves-no-mark",
    property: "LIN",
    level: "unit",
    tests: ["packages/core/src/leadership-transfer.test.ts"],
    patches: [{ file: transfer, find: "role.transferBegun = true;", replace: "" }],
    why: "A leader that gave up a transfer counts on leases, though its request may still arrive.",
  },
  {
    id: "L7-commands-during-transfer",
    property: "LIVE",
    ...simulated,
    patches: [
      { file: replication, find: "if (transfer !== undefined) {", replace: "if (term < 0) {" },
    ],
    why: "A leader that hands over goes on taking commands, and its successor never catches up.",
  },
  {
    id: "L8-transfer-never-ends",
    property: "LIVE",
    ...simulated,
    patches: [
      {
        file: transfer,
        find: "if (transfer.elapsedTicks >= state.options.electionTimeoutTicks) endTransfer(",
        replace: "if (transfer.elapsedTicks < 0) endTransfer(",
      },
    ],
    why: "A transfer to a node that is gone blocks commands for ever.",
  },
  {
    id: "L9-transfer-asks-first",
    property: "AVAIL",
    ...simulated,
    patches: [
      {
        file: election,
        find: "if (mayCampaign(state)) campaignForReal(state, true);",
        replace: "if (mayCampaign(state)) campaign(state);",
      },
    ],
    why: "Who is asked to take over asks around first, among those who are loyal to the present leader.",
  },
  {
    id: "L9-transfer-not-heeded",
    property: "AVAIL",
    ...simulated,
    patches: [
      {
        file: dispatch,
        find: "if (!isVoteRequest(message) || isTransfer(message)) return false;",
        replace: "if (!isVoteRequest(message)) return false;",
      },
    ],
    why: "Those who are loyal to the present leader drop the request of the one that it wants.",
  },
  {
    id: "L8-failed-transfer-called-done",
    property: "AVAIL",
    level: "whole",
    explored: false,
    patches: [
      {
        file: "packages/runtime/src/leadership/handover.ts",
        find: "this.end(failed(`node ${target} did not take over${why}`));",
        replace: "this.end(target);",
      },
    ],
    why: "An operator is told that another node leads, and stops the one that still does.",
  },
];
