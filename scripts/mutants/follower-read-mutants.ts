import type { Mutant, Patch } from "./mutant.ts";

const reads = "packages/core/src/reads.ts";
const replication = "packages/core/src/replication.ts";
const simulated = { level: "core", explored: false } as const;
const scenario = { level: "unit", tests: ["packages/core/test/scenarios.test.ts"] } as const;

const withoutCommit: Patch = {
  file: reads,
  find: "if (!hasCommittedInTerm(state)) return false;",
  replace: "",
};
const withoutChange: Patch = {
  file: reads,
  find: "if (leader.pendingConfIndex > state.appliedIndex) return false;",
  replace: "",
};

/** Puts `condition` in place of the check that the leader and the sender of a request are a majority. */
function majorityIf(condition: string): Patch {
  const find = 'voteResult(state.voters, (id) => id === state.id || id === request.from) === "won"';
  return { file: reads, find, replace: condition };
}

/** Runs `statement` for the `peer` whose request confirms itself. */
function onRequest(statement: string): Patch {
  const find = "  if (confirmsItself(state, role, message)) {\n";
  const replace = `${find}const peer = role.peers.get(message.from);\nif (peer) { ${statement} }\n`;
  return { file: reads, find, replace };
}

/** Bugs in reads that a follower's request confirms, and in the news of a commit. */
export const followerReadMutants: readonly Mutant[] = [
  {
    id: "L3-request-of-any-term",
    property: "LIN",
    ...scenario,
    patches: [
      {
        file: reads,
        find: "request.senderTerm !== state.term",
        replace: "request.senderTerm === undefined",
      },
    ],
    why: "A request of another term confirms its read. That check is only a precaution.",
  },
  {
    id: "L1-request-before-first-commit",
    property: "LIN",
    ...scenario,
    patches: [withoutCommit],
    why: "A new leader names an entry that does not exist. No read is stale by this alone.",
  },
  {
    id: "L2-request-during-change",
    property: "LIN",
    ...scenario,
    patches: [withoutChange],
    why: "A request confirms its read during a change. That check is only a precaution.",
  },
  {
    id: "L1-request-before-inherited-entries",
    property: "LIN",
    level: "core",
    explored: 7,
    patches: [withoutCommit, withoutChange],
    why: "A new leader answers with a commit index that lacks what its predecessor has committed.",
  },
  {
    id: "L2-request-of-any-voter",
    property: "LIN",
    ...simulated,
    patches: [majorityIf("state.voters.incoming.has(request.from)")],
    why: "Two of five voters confirm a read, while the other three may have another leader.",
  },
  {
    id: "L2-request-of-learner",
    property: "LIN",
    ...simulated,
    patches: [
      majorityIf(
        "state.voters.outgoing.size === 0 && state.voters.incoming.size <= 3 && " +
          "state.voters.incoming.has(state.id)",
      ),
    ],
    why: "A learner's request counts as that of a voter.",
  },
  {
    id: "L2-request-in-one-half",
    property: "LIN",
    ...simulated,
    patches: [
      majorityIf(
        "voteResult({ ...state.voters, outgoing: new Set() }, " +
          '(id) => id === state.id || id === request.from) === "won"',
      ),
    ],
    why: "The new half of a joint configuration confirms a read, while the old half may have another leader.",
  },
  {
    id: "L2-request-to-removed-leader",
    property: "LIN",
    ...scenario,
    patches: [
      majorityIf(
        "[state.voters.incoming, state.voters.outgoing].every((half) => " +
          "half.size === 0 || (half.has(request.from) ? 4 : 2) > half.size)",
      ),
    ],
    why: "A leader counts itself although it is no longer a voter.",
  },
  {
    id: "L3-request-confirms-round",
    property: "LIN",
    ...simulated,
    patches: [onRequest("peer.confirmedRound = role.offeredRound; releaseReads(state, role);")],
    why: "A delayed request confirms reads that began after it was sent.",
  },
  {
    id: "L3-read-joins-sent-request",
    property: "LIN",
    level: "whole",
    explored: false,
    patches: [
      {
        file: "packages/runtime/src/calls/reads.ts",
        find: "    this.#arrived.add(read);",
        replace:
          '    const [sent] = this.#components.node.role === "follower" ? this.#asked : [];\n' +
          "    if (sent) read.readId = sent[0];\n" +
          "    (sent?.[1].reads ?? this.#arrived).add(read);",
      },
    ],
    why: "A follower's read joins a request that has left, and misses what was committed since its answer.",
  },
  {
    id: "R4-answer-commits-bare-index",
    property: "SMS",
    ...scenario,
    patches: [
      {
        file: "packages/core/src/dispatch.ts",
        find: "term: message.indexTerm,",
        replace: "term: state.log.termAt(message.index) ?? none,",
      },
    ],
    why: "The answer to a read commits whatever the follower has at that index, even another leader's entry.",
  },
  {
    id: "R6-notice-skips-prev",
    property: "SMS",
    ...scenario,
    patches: [
      {
        file: replication,
        find: "if (!log.holds(prev)) {",
        replace: "if (message.isNotice ? prev.index > log.lastIndex : !log.holds(prev)) {",
      },
    ],
    why: "A notice commits a tail that has diverged.",
  },
];
