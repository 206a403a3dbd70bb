import type { Mutant } from "./mutant.ts";

const reads = "packages/core/src/reads.ts";
const seenRequests = "packages/runtime/src/calls/seen-requests.ts";
const proposals = "packages/runtime/src/calls/proposals.ts";
const proposal = "packages/runtime/src/calls/proposal.ts";
const applyQueue = "packages/runtime/src/state/apply-queue.ts";
const simulated = { level: "core", explored: false } as const;
const whole = { level: "whole", explored: false } as const;

/** Bugs in linearizable reads. */
export const readMutants: readonly Mutant[] = [
  {
    id: "L1-read-before-first-commit",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: reads,
        find: "if (!hasCommittedInTerm(state)) {",
        replace: "if (state.term === none) {",
      },
      {
        file: reads,
        find: "if (hasCommittedInTerm(state)) return commitIndex;",
        replace: "if (term > none) return commitIndex;",
      },
    ],
    why: "A new leader answers reads before it knows what is committed.",
  },
  {
    id: "L2-read-without-round",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: reads,
        find: "if (isQuorumAlone(state) && index <= state.commitIndex) {",
        replace: "if (index <= state.commitIndex) {",
      },
    ],
    why: "A leader answers reads without asking whether it still leads.",
  },
  {
    id: "L3-round-number-reused",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: reads,
        find: "leader.readRound += 1;",
        replace:
          "if (leader.readRound === 0 || leader.readRounds.length > 0) leader.readRound += 1;",
      },
      {
        file: reads,
        find: "if (message.readRound <= peer.confirmedRound) return;",
        replace: "if (message.readRound < peer.confirmedRound) return;",
      },
    ],
    why: "A round takes the number of one that ended: late answers to the old one confirm the new one.",
  },
  {
    id: "L3-read-joins-sent-round",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: reads,
        find: "newest !== undefined && newest.round > leader.offeredRound",
        replace: "newest !== undefined",
      },
    ],
    why: "A read joins a round whose heartbeats were answered before it began.",
  },
  {
    id: "L3-read-ids-repeat-after-restart",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: "packages/core/src/continuation.ts",
        find: 'typeof options.seed !== "number"',
        replace: "false",
      },
    ],
    why: "A node without a seed repeats the ids of its reads: an old answer confirms a new read.",
  },
  {
    id: "L3-round-confirmed-before-sent",
    property: "LIN",
    level: "unit",
    tests: ["packages/core/src/validate-message.test.ts"],
    patches: [
      {
        file: "packages/core/src/validate-message.ts",
        find: "message.readRound > role.offeredRound",
        replace: "message.readRound > role.readRound",
      },
    ],
    why: "A round is confirmed whose heartbeats have not left: reads that join it are confirmed by nobody.",
  },
  {
    id: "L4-read-before-apply",
    otherRows: ["D1"],
    property: "LIN",
    ...whole,
    patches: [
      {
        file: applyQueue,
        find: "this.#readIndexLeast > this.#appliedIndex) return;",
        replace: "this.#readIndexLeast < 0) return;",
      },
      {
        file: applyQueue,
        find: "if (requester.readIndex > this.#appliedIndex) {",
        replace: "if (requester.readIndex < 0) {",
      },
    ],
    why: "A confirmed read is answered from a state that has not been applied that far.",
  },
  {
    id: "L10-follower-drops-reads",
    property: "LIVE",
    ...simulated,
    patches: [
      {
        file: "packages/core/src/roles.ts",
        find: "for (const readId of old.reads.keys()) state.outbox.reads.push({ readId, index: none });",
        replace: "",
      },
    ],
    why: "Reads that wait for a leader are forgotten when it changes, and never end.",
  },
  {
    id: "L10-leader-drops-reads",
    property: "LIVE",
    ...simulated,
    patches: [
      {
        file: "packages/core/src/roles.ts",
        find: "if (from === state.id) state.outbox.reads.push({ readId, index: none });",
        replace: "",
      },
    ],
    why: "Reads that wait for a round are forgotten when their leader is deposed, and never end.",
  },
  {
    id: "L10-forwarded-read-waits-for-ever",
    property: "LIVE",
    ...simulated,
    patches: [
      {
        file: reads,
        find: "if (deadline > state.ticks) break;",
        replace: "if (deadline > 0) break;",
      },
    ],
    why: "A forwarded read whose answer was lost is waited for as long as its leader leads.",
  },
];

/** Bugs in what clients are told about their writes. */
export const writeMutants: readonly Mutant[] = [
  {
    id: "L11-uncommitted-applied",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: "packages/core/src/ready-tracker.ts",
        find: "return Math.min(state.commitIndex, state.log.persistedIndex);",
        replace: "return state.log.persistedIndex;",
      },
    ],
    why: "Entries are applied as soon as they are durable on one node.",
  },
  {
    id: "R14-answered-when-appended",
    otherRows: ["L11"],
    property: "DUR",
    ...whole,
    patches: [
      {
        file: proposals,
        find: "this.monitor?.proposed(proposal, index);",
        replace: "this.settle(proposal, { index, result: new Uint8Array(0) });",
      },
    ],
    why: "A command counts as done when the leader has appended it.",
  },
  {
    id: "L12-repeated-frame-executed",
    property: "LIN",
    ...whole,
    patches: [{ file: seenRequests, find: "if (isRecent || ", replace: "if (" }],
    why: "A forwarded command that the network delivers twice is proposed twice.",
  },
  {
    id: "L12-unknown-outcome-retried",
    property: "LIN",
    ...whole,
    patches: [
      {
        file: "packages/runtime/src/calls/outcomes.ts",
        find: '"closed",',
        replace: '"closed",\n  "leadership_lost",\n  "deadline_exceeded",\n  "stopped",',
      },
    ],
    why: "A command whose outcome the leader could not tell is handed over once more.",
  },
  {
    id: "L13-late-command-called-unavailable",
    property: "LIN",
    ...whole,
    patches: [{ file: proposal, find: '"deadline_exceeded",', replace: '"unavailable",' }],
    why: "A command that is late is called not handed over, and commits after all.",
  },
  {
    id: "L13-deposed-leader-calls-it-lost",
    property: "LIN",
    ...whole,
    patches: [
      {
        file: proposal,
        find: 'return leaderLoss(place, leader);\n    case "forwarded":',
        replace:
          'return new RaftError("not_leader", "deposed", { leader });\n    case "forwarded":',
      },
    ],
    why: "A leader that was deposed tells its clients that their commands never happened.",
  },
  {
    id: "L14-other-entry-acknowledged",
    otherRows: ["R14"],
    property: "DUR",
    ...whole,
    patches: [
      {
        file: proposals,
        find: "if (proposal.place.term === entry.term && results[start] !== undefined) {",
        replace: "if (results[start] !== undefined) {",
      },
    ],
    why: "Whoever waits for an index is told that it is done, whichever entry was committed there.",
  },
  {
    id: "L10-calls-outlast-their-timeouts",
    property: "AVAIL",
    ...whole,
    patches: [
      {
        file: "packages/runtime/src/time/deadlines.ts",
        find: "const key = Math.ceil((now + timeoutMs) / widthMs) * widthMs;",
        replace: "const key = Math.ceil((now + 2 * timeoutMs) / widthMs) * widthMs;",
      },
    ],
    why: "Calls that get no answer end much later than their callers were promised.",
  },
  {
    id: "L10-refusal-among-nodes-reaches-the-client",
    property: "AVAIL",
    ...whole,
    patches: [
      {
        file: proposals,
        find: "if (retryable.has(result.code)) {",
        replace: 'if (result.code === "busy") {',
      },
    ],
    why: "A command that another leader would accept fails, with an error that clients should never see.",
  },
];
