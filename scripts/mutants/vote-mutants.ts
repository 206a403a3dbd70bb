import type { Mutant } from "./mutant.ts";

const election = "packages/core/src/election.ts";
const roles = "packages/core/src/roles.ts";
const dispatch = "packages/core/src/dispatch.ts";
const tracker = "packages/core/src/ready-tracker.ts";
const quorum = "packages/core/src/quorum.ts";
const simulated = { level: "core", explored: false } as const;

/** Bugs in votes, terms and the persistence of both. */
export const voteMutants: readonly Mutant[] = [
  {
    id: "E1-vote-before-durable",
    property: "ES",
    level: "core",
    explored: 10,
    patches: [
      {
        file: election,
        find: "state.outbox.messagesAfterPersist.push(response);",
        replace: "state.outbox.messages.push(response);",
      },
    ],
    why: "A vote leaves before the disk holds it: a voter that crashes votes again in the same term.",
  },
  {
    id: "E1-request-before-durable",
    otherRows: ["E2"],
    property: "ES",
    ...simulated,
    patches: [
      {
        file: election,
        find: "state.outbox.messagesAfterPersist.push({",
        replace: "state.outbox.messages.push({",
      },
    ],
    why: "A candidate asks for votes before its disk holds its term and its own vote.",
  },
  {
    id: "E1-own-vote-before-durable",
    otherRows: ["E9"],
    property: "ES",
    ...simulated,
    patches: [
      {
        file: election,
        find: "if (term !== state.term || vote !== state.id) return;",
        replace: "",
      },
    ],
    why: "Whatever the disk reports, the candidate's own vote counts, though it may not be durable yet.",
  },
  {
    id: "E2-term-not-synced",
    property: "LC",
    ...simulated,
    patches: [
      {
        file: "packages/core/src/hard-state.ts",
        find: "return before.term !== after.term || before.vote !== after.vote;",
        replace: "return after.vote !== 0 && before.vote !== after.vote;",
      },
    ],
    why: "A new term is written without a sync: a crash takes back a term in which the node promised.",
  },
  {
    id: "E2-term-forgotten",
    property: "LC",
    ...simulated,
    patches: [
      {
        file: "packages/core/src/new-state.ts",
        find: "term: hardState.term,\n    vote: hardState.vote,",
        replace: "term: log.last.term,\n    vote: 0,",
      },
    ],
    why: "A node that starts again takes its term from its log, and has voted for nobody.",
  },
  {
    id: "E3-vote-and-term-apart",
    property: "ES",
    ...simulated,
    patches: [
      {
        file: tracker,
        find: "const hardState = sameHardState(current, state.handedHardState) ? undefined : current;",
        replace:
          "const handed = state.handedHardState;\n" +
          "    const split = current.term !== handed.term && current.vote !== handed.vote;\n" +
          "    const first = { ...handed, vote: current.vote };\n" +
          "    const isNew = !sameHardState(current, handed);\n" +
          "    const hardState = split ? first : isNew ? current : undefined;",
      },
      {
        file: tracker,
        find: "const afterPersist = outbox.messagesAfterPersist;",
        replace: "const afterPersist = split ? [] : outbox.messagesAfterPersist;",
      },
    ],
    why: "The vote is written first, its term later: a crash between leaves the vote in the old term.",
  },
  {
    id: "E4-vote-forgotten-on-step-down",
    property: "ES",
    level: "core",
    explored: 10,
    patches: [
      {
        file: roles,
        find: "if (term > state.term) {\n    state.term = term;\n    state.vote = none;\n  }",
        replace: "state.term = term;\n  state.vote = none;",
      },
    ],
    why: "Stepping down clears the vote, also within the term in which it was given.",
  },
  {
    id: "E5-vote-forgotten-on-append",
    property: "ES",
    ...simulated,
    patches: [
      {
        file: dispatch,
        find: "if (!follows) becomeFollower(state, state.term, leader);",
        replace: "if (!follows) becomeFollower(state, state.term, leader);\n  state.vote = none;",
      },
    ],
    why: "Every word from the leader clears the vote.",
  },
  {
    id: "E6-votes-for-each-candidate",
    otherRows: ["E4"],
    property: "ES",
    level: "core",
    explored: 10,
    patches: [
      {
        file: election,
        find: "return state.vote === candidate || (state.vote === none && leaderOf(state) === none);",
        replace: "return candidate !== none && leaderOf(state) === none;",
      },
      {
        file: roles,
        find: 'assert(state.vote === none || state.vote === candidate, "one vote in a term (§5.2)");',
        replace: "",
      },
    ],
    why: "A node without a leader votes for every candidate that asks, and no assertion minds.",
  },
  {
    id: "E7-votes-counted-by-answer",
    property: "ES",
    ...simulated,
    patches: [
      {
        file: election,
        find: "if (!votes.has(answer.from)) votes.set(answer.from, answer.granted);",
        replace:
          "let slot = answer.from;\n" +
          "  while (votes.has(slot) && slot < 7) slot += 1;\n" +
          "  votes.set(slot, answer.granted);",
      },
    ],
    why: "A vote that the network delivers twice counts twice.",
  },
  {
    id: "E8-stale-votes-counted",
    property: "ES",
    ...simulated,
    patches: [
      {
        file: dispatch,
        find: "} else if (message.term < state.term) {",
        replace:
          '} else if (message.term < state.term && message.kind !== "request-vote-response") {',
      },
    ],
    why: "A late grant of an earlier campaign counts in the next one.",
  },
  {
    id: "E9-own-vote-counted-again",
    property: "ES",
    ...simulated,
    patches: [
      {
        file: election,
        find: "state.role.votes.set(state.id, true);",
        replace:
          "const { votes } = state.role;\n" +
          "  const free = [state.id, ...state.peers].find((id) => votes.get(id) !== true);\n" +
          "  votes.set(free ?? state.id, true);",
      },
    ],
    why: "Each time the disk reports, the candidate's own vote counts once more.",
  },
  {
    id: "E10-half-is-a-quorum",
    property: "ES",
    ...simulated,
    patches: [
      {
        file: quorum,
        find: "return Math.floor(size / 2) + 1;",
        replace: "return Math.ceil(size / 2);",
      },
    ],
    why: "Of an even number of voters, half decide: both halves do.",
  },
  {
    id: "E10-minority-is-a-quorum",
    property: "ES",
    ...simulated,
    patches: [
      {
        file: quorum,
        find: "return Math.floor(size / 2) + 1;",
        replace: "return Math.max(1, Math.floor(size / 2));",
      },
    ],
    why: "One voter less than a majority decides.",
  },
  {
    id: "E10-read-confirmed-by-one",
    otherRows: ["L2"],
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: "packages/core/src/reads.ts",
        find: "if (round > confirmed || index > state.commitIndex) break;",
        replace:
          "const rounds = Array.from(leader.peers.values(), (peer) => peer.confirmedRound);\n" +
          "    if (round > Math.max(confirmed, ...rounds)) break;",
      },
    ],
    why: "One follower confirms a round of reads, however many voters there are.",
  },
  {
    id: "E11-longer-log-wins",
    property: "LC",
    ...simulated,
    patches: [
      {
        file: "packages/core/src/entry.ts",
        find:
          "if (candidate.term !== own.term) return candidate.term > own.term;\n" +
          "  return candidate.index >= own.index;",
        replace:
          "if (candidate.index !== own.index) return candidate.index > own.index;\n" +
          "  return candidate.term >= own.term;",
      },
    ],
    why: "Logs are compared by length before term: an old tail beats a committed entry.",
  },
  {
    id: "E12-any-log-wins",
    property: "LC",
    level: "core",
    explored: 14,
    patches: [
      {
        file: "packages/core/src/entry.ts",
        find:
          "if (candidate.term !== own.term) return candidate.term > own.term;\n" +
          "  return candidate.index >= own.index;",
        replace: "return true;",
      },
    ],
    why: "Votes and pre-votes go to whoever asks, whatever its log lacks.",
  },
  {
    id: "E12-vote-not-compared",
    property: "LC",
    level: "core",
    explored: 14,
    patches: [
      {
        file: election,
        find: "mayVoteFor(state, message.from) && isFitToLead(state, message.last);",
        replace: "mayVoteFor(state, message.from);",
      },
    ],
    why: "Only pre-votes compare logs; the vote itself, which may be asked much later, does not.",
  },
  {
    id: "E13-learners-vote",
    otherRows: ["M8"],
    property: "ES",
    level: "core",
    explored: 18,
    patches: [
      {
        file: election,
        find:
          "function otherVoters({ id, voters }: RaftState): NodeId[] {\n" +
          "  return allVoters(voters).filter((voter) => voter !== id);",
        replace: "function otherVoters({ peers }: RaftState): NodeId[] {\n  return [...peers];",
      },
      {
        file: election,
        find: 'if (result === "won") becomeLeader(state);',
        replace:
          "const grantedCount = [...votes.values()].filter((granted) => granted).length;\n" +
          '  const isMost = 2 * grantedCount > state.voters.incoming.size && result !== "lost";\n' +
          '  if (result === "won" || isMost) becomeLeader(state);',
      },
    ],
    why: "A candidate asks all members and counts whoever grants: the votes of learners too.",
  },
];
