import type { Mutant } from "./mutant.ts";

const memberTable = "packages/runtime/src/members/table.ts";
const membership = "packages/core/src/membership.ts";
const dispatch = "packages/core/src/dispatch.ts";
const heartbeat = "packages/core/src/heartbeat.ts";
const replication = "packages/core/src/replication.ts";
const simulated = { level: "core", explored: false } as const;

/** Bugs in how removed nodes stop. */
export const retirementMutants: readonly Mutant[] = [
  {
    id: "M11-removed-leader-stays",
    property: "LIVE",
    ...simulated,
    patches: [{ file: membership, find: 'if (told !== "won") return;', replace: "return;" }],
    why: "A leader that was removed goes on sending heartbeats, and takes no commands.",
  },
  {
    id: "M11-removed-leader-leads-on",
    property: "LIVE",
    ...simulated,
    patches: [
      {
        file: membership,
        find: "role.retirement = { index: entry.index, toldRounds: new Map() };",
        replace: "",
      },
    ],
    why: "A leader that was removed leads on as if nothing had been.",
  },
  {
    id: "M12-goes-when-applied",
    property: "LIVE",
    level: "core",
    explored: 16,
    patches: [
      {
        file: membership,
        find: "role.retirement = { index: entry.index, toldRounds: new Map() };",
        replace: 'becomeFollower(state, state.term, none, "removed");',
      },
    ],
    why: "A leader that was removed goes at once, before anybody else knows that the change is committed.",
  },
  {
    id: "M12-told-is-enough",
    property: "LIVE",
    level: "core",
    explored: 16,
    patches: [
      {
        file: membership,
        find: "return toldRound !== undefined && peer.confirmedRound >= toldRound;",
        replace: "return toldRound !== undefined && peer.recentlyActive;",
      },
    ],
    why: "A leader that was removed goes once it has told the others, whether or not they heard it.",
  },
  {
    id: "M12-told-of-less",
    property: "LIVE",
    level: "unit",
    tests: ["packages/core/test/scenarios.test.ts"],
    patches: [
      {
        file: heartbeat,
        find: "if (retirement === undefined || commitIndex < retirement.index) return;",
        replace: "if (retirement === undefined) return;",
      },
    ],
    why: "Any heartbeat counts as word of the removal, also one that names an older commit index.",
  },
  {
    id: "M12-answered-before-durable",
    property: "LIVE",
    level: "core",
    explored: 16,
    patches: [
      {
        file: replication,
        find: "isBound ? { ...response, readRound: none } : response",
        replace: "response",
      },
    ],
    why: "A follower answers that it knows of the removal before its disk does.",
  },
  {
    id: "M12-counts-itself-as-told",
    otherRows: ["M14"],
    property: "LIVE",
    ...simulated,
    patches: [
      {
        file: membership,
        find: "const told = voteResult(state.voters, (id) => {",
        replace:
          "const told = voteResult(state.voters, (id) => {\n" +
          "    if (id === Math.min(...state.voters.incoming)) return true;",
      },
    ],
    why: "A leader that was removed counts itself in the place of one who must know of it.",
  },
  {
    id: "M13-removed-node-heard",
    property: "AVAIL",
    ...simulated,
    patches: [
      {
        file: dispatch,
        find: "return owesLease(state) || (message.term > state.term && isLoyal(state));",
        replace: "return owesLease(state);",
      },
    ],
    why: "Whoever hears from a leader still minds candidates: one that was removed deposes each leader.",
  },
  {
    id: "M14-removed-leader-counts-itself",
    property: "SMS",
    ...simulated,
    patches: [
      {
        file: replication,
        find: "id === state.id ? log.persistedIndex :",
        replace:
          "id === state.id ||\n" +
          "    (leader.retirement !== undefined && id === Math.min(...state.voters.incoming))\n" +
          "      ? log.persistedIndex :",
      },
    ],
    why: "A leader that was removed counts its own disk in the place of a voter's.",
  },
  {
    id: "M12-let-go-at-once",
    property: "LIVE",
    level: "whole",
    explored: false,
    patches: [
      {
        file: memberTable,
        find: "leaving: [...table.leaving, ...left].sort((a, b) => a.id - b.id),",
        replace: "leaving: table.leaving,",
      },
    ],
    why: "Who was removed is sent away by anyone who knows, while those who have to vote may not know.",
  },
  {
    id: "M12-stale-refusal-unheard",
    otherRows: ["M17"],
    property: "LIVE",
    level: "unit",
    tests: ["packages/sim/test/regressions.test.ts"],
    patches: [
      {
        file: "packages/core/src/dispatch.ts",
        find: "learnCommitted(state, message.committed);",
        replace: "",
      },
    ],
    why: "A removed node in an older term cannot tell the last voter that it is not needed.",
  },
];
