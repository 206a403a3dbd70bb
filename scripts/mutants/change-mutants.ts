import type { Mutant } from "./mutant.ts";

const membership = "packages/core/src/membership.ts";
const election = "packages/core/src/election.ts";
const tracker = "packages/core/src/ready-tracker.ts";
const quorum = "packages/core/src/quorum.ts";
const roles = "packages/core/src/roles.ts";
const simulated = { level: "core", explored: false } as const;

/** Bugs in which configuration may follow another, and in when each takes effect. */
export const changeMutants: readonly Mutant[] = [
  {
    id: "M1-change-before-first-commit",
    otherRows: ["M4"],
    property: "LC",
    ...simulated,
    patches: [
      {
        file: membership,
        find: "if (!hasCommittedInTerm(state)) {",
        replace: "if (state.term < 0) {",
      },
      {
        file: roles,
        find: "const pendingConfIndex = log.lastIndex;",
        replace: "const pendingConfIndex = none;",
      },
    ],
    why: "A new leader changes the configuration before it knows what is committed, and what it inherited.",
  },
  {
    id: "M1-refusal-is-not-ready",
    property: "LC",
    level: "unit",
    tests: ["packages/core/test/scenarios.test.ts"],
    patches: [
      {
        file: membership,
        find: "if (!hasCommittedInTerm(state)) {",
        replace: "if (state.term < 0) {",
      },
    ],
    why:
      "A leader that has applied all that it inherited changes the configuration before its first commit. " +
      "By itself that is harmless here; it must be refused all the same.",
  },
  {
    id: "M2-several-at-once",
    property: "ES",
    level: "core",
    explored: 16,
    patches: [
      {
        file: "packages/core/src/conf-change.ts",
        find: 'const joint = change.transition !== "auto" || change.changes.length > 1;',
        replace: 'const joint = change.transition !== "auto";',
      },
    ],
    why: "Several voters change at once, without a joint configuration between.",
  },
  {
    id: "M3-campaign-with-change-unapplied",
    property: "ES",
    level: "core",
    explored: 16,
    patches: [
      {
        file: election,
        find: "return !log.hasChange(appliedIndex, commitIndex);",
        replace: "return true;",
      },
    ],
    why: "A node that knows of a newer configuration campaigns by the one before.",
  },
  {
    id: "M3-transfer-with-change-unapplied",
    otherRows: ["M9"],
    property: "ES",
    ...simulated,
    patches: [
      {
        file: election,
        find: "if (mayCampaign(state)) campaignForReal(state, true);",
        replace: "campaignForReal(state, true);",
      },
    ],
    why: "Whoever is asked to take over campaigns, as a learner too, or by a configuration of before.",
  },
  {
    id: "M3-change-before-durable-commit",
    otherRows: ["M17"],
    property: "LIVE",
    level: "core",
    explored: 16,
    patches: [
      {
        file: tracker,
        find: 'return entry.kind !== "conf-change" || entry.index <= persistedHardState.commitIndex;',
        replace: "return entry.index <= persistedHardState.commitIndex || entry.index > 0;",
      },
    ],
    why: "A change takes effect before the disk knows that it is committed: a crash takes it back.",
  },
  {
    id: "M3-change-commit-not-synced",
    otherRows: ["M17"],
    property: "LIVE",
    level: "core",
    explored: 16,
    patches: [
      {
        file: tracker,
        find: "log.hasChange(handedHardState.commitIndex, current.commitIndex)",
        replace: "log.hasChange(current.commitIndex, current.commitIndex)",
      },
    ],
    why: "That a change is committed is written without a sync, and counts as durable.",
  },
  {
    id: "M4-second-change",
    property: "ES",
    level: "core",
    explored: 17,
    patches: [
      {
        file: membership,
        find: "if (role.pendingConfIndex > state.appliedIndex) {",
        replace: "if (state.term < 0) {",
      },
    ],
    why: "A leader proposes a change while the one before is not applied yet.",
  },
  {
    id: "M4-own-change-not-noted",
    property: "ES",
    level: "core",
    explored: 17,
    patches: [{ file: membership, find: "leader.pendingConfIndex = entry.index;", replace: "" }],
    why: "A leader forgets which change it has just proposed.",
  },
  {
    id: "M4-inherited-change-not-noted",
    otherRows: ["M7"],
    property: "ES",
    ...simulated,
    patches: [
      {
        file: roles,
        find: "const pendingConfIndex = log.lastIndex;",
        replace: "const pendingConfIndex = none;",
      },
    ],
    why: "A new leader proposes a change on top of one that it inherited and has not applied.",
  },
  {
    id: "M5-elected-by-the-union",
    property: "ES",
    level: "core",
    explored: 20,
    patches: [
      {
        file: quorum,
        find: "const incoming = majorityVote(voters.incoming, vote);",
        replace:
          "const incoming = majorityVote(new Set([...voters.incoming, ...voters.outgoing]), vote);",
      },
      {
        file: quorum,
        find: "const outgoing = majorityVote(voters.outgoing, vote);",
        replace: "const outgoing = majorityVote(new Set(), vote);",
      },
    ],
    why: "In a joint configuration a majority of all who vote elects, and not one of each side.",
  },
  {
    id: "M5-elected-by-either",
    property: "ES",
    level: "core",
    explored: 20,
    patches: [
      {
        file: quorum,
        find:
          'if (incoming === "lost" || outgoing === "lost") return "lost";\n' +
          '  return incoming === "won" && outgoing === "won" ? "won" : "pending";',
        replace:
          'if (voters.outgoing.size > 0 && outgoing === "won") return "won";\n' +
          "  return incoming;",
      },
    ],
    why: "In a joint configuration a majority of either side elects.",
  },
  {
    id: "M6-committed-by-the-new",
    property: "SMS",
    level: "core",
    explored: 20,
    patches: [{ file: quorum, find: "majorityIndex(voters.outgoing, matchIndex),", replace: "" }],
    why: "A joint configuration commits by a majority of those who will remain.",
  },
  {
    id: "M6-committed-by-the-old",
    property: "SMS",
    level: "core",
    explored: 20,
    patches: [
      {
        file: quorum,
        find: "majorityIndex(voters.incoming, matchIndex),",
        replace:
          "voters.outgoing.size > 0\n" +
          "      ? Number.POSITIVE_INFINITY\n" +
          "      : majorityIndex(voters.incoming, matchIndex),",
      },
    ],
    why: "A joint configuration commits by a majority of those who voted before.",
  },
  {
    id: "M7-joint-left-by-its-leader-alone",
    property: "LIVE",
    ...simulated,
    patches: [
      {
        file: tracker,
        find: "releaseReads(state, state.role);\n    }",
        replace: "releaseReads(state, state.role);\n      leaveJointIfDue(state);\n    }",
      },
      {
        file: tracker,
        find: "state.appliedIndex = index;\n    leaveJointIfDue(state);",
        replace: "state.appliedIndex = index;",
      },
    ],
    why: "Only a leader that applies the joint configuration itself leaves it, and none that comes later.",
  },
  {
    id: "M7-joint-left-again-and-again",
    otherRows: ["M4"],
    property: "ES",
    ...simulated,
    patches: [
      {
        file: membership,
        find: "if (role.pendingConfIndex > state.appliedIndex || !hasCommittedInTerm(state)) return;",
        replace: "if (!hasCommittedInTerm(state)) return;",
      },
    ],
    why: "A leader leaves a joint configuration at every turn, on top of a change that is under way.",
  },
  {
    id: "M17-refusals-tell-nothing",
    otherRows: ["E20"],
    property: "LIVE",
    level: "unit",
    tests: ["packages/sim/test/regressions.test.ts"],
    patches: [
      {
        file: election,
        find: "return term === undefined ? {} : { committed: { term, index: commitIndex } };",
        replace: "return {};",
      },
    ],
    why: "Who was removed refuses its vote, and does not say that it was: nobody else can be elected.",
  },
  {
    id: "M17-told-commit-not-compared",
    property: "SMS",
    ...simulated,
    patches: [
      {
        file: election,
        find: 'if (role.kind === "leader" || !log.holds(committed)) return;',
        replace: 'if (role.kind === "leader" || committed.index > log.lastIndex) return;',
      },
    ],
    why: "A candidate that is told what is committed takes its own entry at that index for it.",
  },
  {
    id: "M17-told-candidate-campaigns-on",
    otherRows: ["M3"],
    property: "ES",
    ...simulated,
    patches: [
      {
        file: election,
        find: "if (campaigns && !mayCampaign(state)) becomeFollower(state, state.term, none);",
        replace: "",
      },
    ],
    why: "A candidate that learns of a newer configuration goes on by the one before.",
  },
];
