import type { Mutant } from "./mutant.ts";

const membership = "packages/core/src/membership.ts";
const election = "packages/core/src/election.ts";
const dispatch = "packages/core/src/dispatch.ts";
const state = "packages/core/src/state.ts";
const replication = "packages/core/src/replication.ts";
const simulated = { level: "core", explored: false } as const;
const traced = { level: "unit", tests: ["packages/core/test/scenarios.test.ts"] } as const;

/** Bugs in how members are added, learn the log, and are kept. */
export const memberMutants: readonly Mutant[] = [
  {
    id: "M8-learners-commit",
    otherRows: ["R23"],
    property: "LC",
    level: "core",
    explored: 18,
    patches: [
      {
        file: replication,
        find: "const index = committedIndex(state.voters, (id) =>",
        replace:
          "const all = { incoming: new Set([state.id, ...state.peers]), outgoing: new Set() };\n" +
          "  const index = committedIndex(all, (id) =>",
      },
    ],
    why: "A leader commits what a majority of all members has, learners among them.",
  },
  {
    id: "M8-learners-are-voters",
    otherRows: ["M9"],
    property: "LC",
    level: "core",
    explored: 18,
    patches: [
      {
        file: "packages/core/src/conf-state.ts",
        find: "return { incoming: new Set(confState.voters), outgoing",
        replace:
          "const { voters, learners } = confState;\n" +
          "  return { incoming: new Set([...voters, ...learners]), outgoing",
      },
    ],
    why: "Learners vote, and count, like everybody else.",
  },
  {
    id: "M9-learner-campaigns",
    otherRows: ["M13"],
    property: "ES",
    level: "core",
    explored: 18,
    patches: [
      {
        file: election,
        find: "if (!isVoter(voters, id) || term >= termMax) return false;",
        replace: "if (voters.incoming.size === 0 || term >= termMax) return false;",
      },
    ],
    why: "Learners campaign, and so does who was removed.",
  },
  {
    id: "M9-learner-restarts-as-voter",
    otherRows: ["S6"],
    property: "ES",
    ...simulated,
    patches: [
      {
        file: "packages/core/src/new-state.ts",
        find: "configureFromLog(state, startVoters);",
        replace:
          "configureFromLog(state, startVoters);\n" +
          "  const { voters, learners } = state.confState;\n" +
          "  if (learners.includes(id)) {\n" +
          "    const confState = { ...state.confState, learners: learners.filter((one) => one !== id) };\n" +
          "    const after = { ...confState, voters: [...voters, id].sort((a, b) => a - b) };\n" +
          "    configure(state, after, state.confIndex);\n" +
          "  }",
      },
    ],
    why: "A learner that starts again takes itself for a voter.",
  },
  {
    id: "M10-vote-refused-by-who-was-promoted",
    property: "LIVE",
    ...simulated,
    patches: [
      {
        file: election,
        find: "return state.vote === candidate || (state.vote === none && leaderOf(state) === none);",
        replace:
          "if (!isVoter(state.voters, state.id)) return false;\n" +
          "  return state.vote === candidate || (state.vote === none && leaderOf(state) === none);",
      },
    ],
    why: "A learner refuses its vote, though it may have been promoted without having heard of it.",
  },
  {
    id: "M15-removed-still-served",
    property: "LIVE",
    level: "core",
    explored: 19,
    patches: [{ file: state, find: "peers.clear();", replace: "" }],
    why: "A leader goes on sending to whoever was removed.",
  },
  {
    id: "M15-learners-not-served",
    property: "LIVE",
    ...simulated,
    patches: [
      {
        file: state,
        find: "for (const id of state.peers) {",
        replace:
          "for (const id of state.peers) {\n" +
          "    if (confState.learners.includes(id)) continue;",
      },
    ],
    why: "A leader stops replicating to learners when the configuration changes.",
  },
  {
    id: "M15-progress-of-an-earlier-membership",
    property: "LC",
    ...simulated,
    patches: [
      {
        file: state,
        find: "export function configure(",
        replace: "const forgotten = new WeakMap();\n\nexport function configure(",
      },
      {
        file: state,
        find: "const known = new Map(peers);",
        replace:
          "const known = new Map([...(forgotten.get(peers) ?? []), ...peers]);\n" +
          "  forgotten.set(peers, known);",
      },
    ],
    why: "Who comes back counts for what it acknowledged before it was removed, perhaps from another disk.",
  },
  {
    id: "M16-added-node-taken-for-equal",
    otherRows: ["R5"],
    property: "SMS",
    ...simulated,
    patches: [
      {
        file: state,
        find: "peers.set(id, known.get(id) ?? newPeer(state.log.lastIndex + 1, true));",
        replace:
          "const peer = newPeer(state.log.lastIndex + 1, true);\n" +
          "    peer.progress = { ...peer.progress, matchIndex: state.log.lastIndex };\n" +
          "    peers.set(id, known.get(id) ?? peer);",
      },
    ],
    why: "Who is added counts as if it had the whole log.",
  },
  {
    id: "M16-silent-node-stops-all",
    property: "LIVE",
    ...simulated,
    patches: [
      {
        file: replication,
        find: "for (const [to, peer] of state.role.peers) addDueAppends(due, state, to, peer);",
        replace:
          "for (const [to, peer] of state.role.peers) {\n" +
          '    if (peer.progress.kind === "probe" && peer.progress.awaiting) break;\n' +
          "    addDueAppends(due, state, to, peer);\n" +
          "  }",
      },
      {
        file: replication,
        find: "for (const peer of state.role.peers.values()) {",
        replace:
          "for (const peer of state.role.peers.values()) {\n" +
          '    if (peer.progress.kind === "probe" && peer.progress.awaiting) break;',
      },
    ],
    why: "A member that does not answer keeps those after it from getting anything.",
  },
  {
    id: "R25-changes-not-in-the-allowance",
    property: "CRASH",
    level: "core",
    explored: 16,
    patches: [
      {
        file: membership,
        find: "leader.uncommittedBytes += log.bytesBetween(entry.index - 1, entry.index);",
        replace: "",
      },
    ],
    why: "A change leaves the allowance for uncommitted entries when it commits, and was never in it.",
  },
  {
    id: "E20-newer-term-in-refusals-ignored",
    otherRows: ["E19"],
    property: "LIVE",
    ...traced,
    patches: [
      {
        file: dispatch,
        find: '(message.kind === "pre-vote-response" && message.granted)',
        replace: 'message.kind === "pre-vote-response"',
      },
    ],
    why: "Who has the longer log is refused for its older term, and never takes up the newer one.",
  },
];
