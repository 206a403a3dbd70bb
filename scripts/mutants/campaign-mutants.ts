import type { Mutant } from "./mutant.ts";

const election = "packages/core/src/election.ts";
const dispatch = "packages/core/src/dispatch.ts";
const simulated = { level: "core", explored: false } as const;

/** Bugs that prevent a group from electing a leader, or depose one needlessly. */
export const campaignMutants: readonly Mutant[] = [
  {
    id: "E14-candidate-ignores-leader",
    property: "LIVE",
    ...simulated,
    patches: [
      {
        file: dispatch,
        find: 'case "append-entries":\n      hearLeader(state, message.from);',
        replace:
          'case "append-entries":\n' +
          '      if (state.role.kind === "candidate") break;\n' +
          "      hearLeader(state, message.from);",
      },
    ],
    why: "A candidate that lost goes on as if the winner's appends were not there.",
  },
  {
    id: "E15-term-in-answers-ignored",
    property: "LIVE",
    ...simulated,
    patches: [
      {
        file: dispatch,
        find: "if (adoptsTerm(message)) becomeFollower(",
        replace:
          'if (message.kind.endsWith("response") || message.kind.endsWith("rejection")) return;\n' +
          "    if (adoptsTerm(message)) becomeFollower(",
      },
    ],
    why: "A leader does not step down for a newer term that an answer names.",
  },
  {
    id: "E16-deposed-leader-resets-timer",
    property: "AVAIL",
    ...simulated,
    patches: [
      {
        file: dispatch,
        find: "const { id, term } = state;",
        replace: "resetElectionTimer(state);\n      const { id, term } = state;",
      },
    ],
    why: "A deposed leader that still reaches a follower keeps it from campaigning.",
  },
  {
    id: "E17-denied-vote-resets-timer",
    property: "LIVE",
    ...simulated,
    patches: [
      {
        file: election,
        find: "if (!granted) {",
        replace: "if (!granted) {\n    resetElectionTimer(state);",
      },
    ],
    why: "A candidate that cannot win keeps the one that could from campaigning.",
  },
  {
    id: "E18-term-stamped-when-sent",
    property: "ES",
    ...simulated,
    patches: [
      {
        file: "packages/core/src/ready-tracker.ts",
        find: "messages: withAppends(outbox.messages, appends),",
        replace:
          "messages: [...outbox.messages, ...dueAppends(state)].map((message) =>\n" +
          '        message.kind === "heartbeat" ? { ...message, term: state.term } : message,\n      ),',
      },
    ],
    why: "A heartbeat that waited while its sender was deposed leaves with the new leader's term.",
  },
  {
    id: "E19-older-pre-vote-unanswered",
    property: "LIVE",
    ...simulated,
    patches: [
      {
        file: dispatch,
        find: 'case "pre-vote":\n    case "request-vote":',
        replace: 'case "pre-vote":\n      break;\n    case "request-vote":',
      },
    ],
    why: "A node in an older term asks for pre-votes and never learns why nobody answers.",
  },
  {
    id: "E21-pre-vote-raises-term",
    property: "AVAIL",
    ...simulated,
    patches: [{ file: dispatch, find: 'message.kind === "pre-vote" ||\n', replace: "" }],
    why: "Merely asking for pre-votes raises the term of those who are asked, and deposes their leader.",
  },
  {
    id: "E21-all-who-ask-give-way",
    property: "AVAIL",
    ...simulated,
    patches: [
      {
        file: election,
        find: 'state.role.kind === "pre-candidate" && givesWay(state, message)',
        replace: 'state.role.kind === "pre-candidate"',
      },
    ],
    why: "Of two who ask for pre-votes at the same time both give way, and nobody is elected.",
  },
  {
    id: "E22-follower-never-lets-go",
    property: "LIVE",
    ...simulated,
    patches: [
      {
        file: election,
        find: "const granted = message.term > state.term && isUpToDate(message.last, state.log.last);",
        replace:
          "const { kind } = state.role;\n" +
          '  const idle = kind === "follower" && leaderOf(state) === none;\n' +
          "  const isNewer = idle && message.term > state.term;\n" +
          "  const granted = isNewer && isUpToDate(message.last, state.log.last);",
      },
    ],
    why: "A node that remembers a leader, or asks itself, refuses every pre-vote, the old leader's too.",
  },
  {
    id: "E23-no-quorum-check",
    property: "LIVE",
    level: "core",
    explored: 11,
    patches: [{ file: election, find: 'if (heard !== "won") {', replace: "if (false) {" }],
    why: "A leader that lost its majority never steps down, and those who still hear it stay loyal.",
  },
  {
    id: "E24-alone-never-elected",
    property: "LIVE",
    ...simulated,
    patches: [
      {
        file: election,
        find: "state.role.votes.set(state.id, true);\n  tallyVotes(state);",
        replace: "state.role.votes.set(state.id, true);",
      },
    ],
    why: "Votes are counted only when an answer comes, and a group of one gets none.",
  },
  {
    id: "E25-goes-first-for-ever",
    property: "LIVE",
    level: "unit",
    tests: ["packages/core/src/backoff.test.ts"],
    patches: [
      {
        file: "packages/core/src/backoff.ts",
        find: "rank.firstCount >= firstCountMax",
        replace: "false",
      },
    ],
    why: "A node that a fast rival provokes in every term never waits long enough for a slow vote.",
  },
];
