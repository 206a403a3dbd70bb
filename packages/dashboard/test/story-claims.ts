/** A group at the end of a chapter, with one word for each node, and what happened in the chapter. */
export interface Facts {
  /** The first letter of each role, or `-` for a node that is down. */
  readonly roles: string;
  readonly terms: string;
  /** For whom each node has voted, and how many votes it has got. */
  readonly votes: string;
  readonly counts: string;
  readonly leaders: string;
  readonly timers: string;
  /** For how many more ticks each node is bound by a lease. */
  readonly promises: string;
  /** The term of each entry. */
  readonly logs: string;
  readonly commits: string;
  readonly applied: string;
  readonly snapshots: string;
  /** The configurations that are in use. */
  readonly members: readonly (string | undefined)[];
  /** The answers to votes and pre-votes, and the refusals of entries, that were sent. */
  readonly answers: string;
  /** The links on which something was sent that never arrives. */
  readonly lost: string;
  /** The names of the rules that applied, each after its node. A claim lists some of them. */
  readonly rules: readonly string[];
}

type StoryClaims = readonly (readonly [words: string, facts: Partial<Facts>])[];

const election: StoryClaims = [
  ["Nobody leads yet", { roles: "f f f f f", timers: "9/10 9/17 9/19 9/15 9/11" }],
  ["two rivals in term 1", { roles: "c f f f c", terms: "1 0 0 0 1", votes: "1 0 0 0 5" }],
  ["each rival has two votes", { votes: "1 1 0 5 5", counts: "2 0 0 0 2" }],
  ["they say no", { answers: "4>1:no 5>1:no 1>5:no 2>5:no", roles: "c f f f c" }],
  ["node 1 is the leader", { answers: "3>1:yes", roles: "l f f f c", counts: "3 0 0 0 2" }],
  ["let node 3 crash", { roles: "l f - f c" }],
  [
    "it says no",
    {
      answers: "3>5:no",
      votes: "1 1 1 5 5",
      roles: "l f f f f",
      rules: ["3: A start from the disk", "3: One vote per term", "5: No majority"],
    },
  ],
  ["all four follow node 1", { leaders: "1 1 1 1 1", logs: "1 1 1 1 1" }],
  ["restarts the timer", { timers: "3/17 0/17 0/13 0/11 0/13", rules: ["1: Heartbeats"] }],
];

const splitVote: StoryClaims = [
  ["until it crashes", { roles: "f f f f -", terms: "1 1 1 1 1", leaders: "5 5 5 5 5" }],
  ["the same time", { roles: "c f f c -", terms: "2 1 1 2 1", lost: "1>5 4>5" }],
  ["Each rival has two votes", { votes: "1 1 4 4 5", counts: "2 0 0 2 0" }],
  ["the vote is split", { answers: "3>1:no 4>1:no 1>4:no 2>4:no", roles: "c f f c -" }],
  ["12 ticks, and node 1 has drawn 18", { timers: "11/18 11/16 11/17 11/12 3/10" }],
  ["Even its rival", { roles: "f f f l -", terms: "3 3 3 3 1", votes: "4 4 4 4 5", lost: "4>5" }],
  ["left no trace", { leaders: "4 4 4 4 5", logs: "13 13 13 13 1" }],
];

const repaired = "11144556668";
const logRepair: StoryClaims = [
  ["asks for votes in term 8", { roles: "c f f f f f f", terms: "8 8 8 8 8 8 8" }],
  ["nodes 4 and 5 say no", { votes: "1 1 1 0 0 1 1", roles: "l f f f f f f" }],
  [
    "They delete",
    { logs: `${repaired} 111445566 1114 ${repaired} ${repaired} 1114444 11122233333` },
  ],
  ["They refuse", { answers: "2>1:no 3>1:no 6>1:no 7>1:no", commits: "9 8 3 9 9 5 3" }],
  [
    "a majority has entry 11",
    { logs: `${`${repaired} `.repeat(5)}1114444 11122233333`, commits: "11 9 9 9 9 5 3" },
  ],
  ["Node 6 agrees", { logs: `${`${repaired} `.repeat(6)}11122233333`, answers: "" }],
  ["All eight are replaced", { logs: `${repaired} `.repeat(7).trim(), answers: "" }],
  ["what is committed", { applied: "11 11 11 11 11 11 11" }],
];

const figure8: StoryClaims = [
  ["only node 2", { logs: "12 12 1 1 1", roles: "f f f f f", commits: "1 1 1 1 1" }],
  ["nodes 3 and 4", { votes: "0 0 5 5 5", logs: "12 12 1 1 13", lost: "5>1 5>2 5>3 5>4" }],
  ["Node 1 wins term 4", { roles: "l f f f f", logs: "124 12 1 1 13", lost: "1>4 1>5" }],
  [
    "it does not commit",
    {
      logs: "124 124 12 1 13",
      commits: "1 1 1 1 1",
      lost: "1>3",
      rules: ["1: Old entries are not counted"],
    },
  ],
  ["Node 5 leads", { roles: "- f f f l", answers: "2>5:no 3>5:yes 4>5:yes", lost: "5>1" }],
  ["is overwritten", { logs: "124 135 135 135 135", applied: "1 1 1 1 3" }],
  ["loses the last copy", { logs: "135 135 135 135 135" }],
];

const preVote: StoryClaims = [
  ["node 3 is cut off", { roles: "l f f", lost: "1>3" }],
  ["it changes no term", { roles: "l f p", terms: "1 1 1", lost: "3>1 3>2" }],
  ["still in term 1", { roles: "l f p", terms: "1 1 1", lost: "1>3" }],
  ["both ignore", { answers: "", rules: ["3: Ask before an election"] }],
  ["it follows again", { roles: "l f f", terms: "1 1 1", leaders: "1 1 1" }],
  ["really crashes", { roles: "- p f", terms: "1 1 1", lost: "2>1" }],
  ["Only now", { answers: "3>2:yes", roles: "- c f", terms: "1 2 1", lost: "2>1" }],
  ["node 2 leads", { roles: "- l f", terms: "1 2 2", lost: "2>1" }],
];

const oldVoters = "(1 2 3) learn(4 5)";
const jointConsensus: StoryClaims = [
  ["learners", { members: [oldVoters], logs: "1111 1111 1111 1111 1111" }],
  ["first adds an entry", { members: [oldVoters], logs: "11111 11111 11111 11111 11111" }],
  ["tell everybody", { members: ["(1 4 5)&&(1 2 3)"], applied: "5 5 5 5 5" }],
  ["not committed", { logs: "111111 111111 111111 11111 11111", commits: "5 5 5 5 5" }],
  ["it is committed", { commits: "6 5 5 5 5" }],
  ["only nodes 1, 4 and 5", { members: ["(1 4 5)"] }],
  ["the new voters alone", { roles: "l - - f f", commits: "8 7 7 7 7" }],
];

const lease: StoryClaims = [
  ["round of heartbeats", { rules: ["1: A read waits", "1: A read is confirmed"] }],
  ["keeps renewing", { promises: "0 10 1", lost: "1>3" }],
  [
    "does not answer",
    { roles: "l f p", answers: "", lost: "1>3 3>1", rules: ["2: A lease binds"] },
  ],
  [
    "again gets no answer",
    { leaders: "1 0 0", answers: "", lost: "3>1", rules: ["2: A crash", "2: A lease binds"] },
  ],
  ["still takes itself", { roles: "l f p", promises: "0 0 0", lost: "1>2 1>3" }],
  ["node 3 is elected", { roles: "f f l", lost: "3>1", rules: ["1: A leader needs a majority"] }],
  ["node 1 follows node 3", { leaders: "3 3 3", terms: "2 2 2" }],
];

const snapshot: StoryClaims = [
  ["commit four more", { roles: "l f -", logs: "111111 111111 11", commits: "6 6 2", lost: "1>3" }],
  ["throw those entries away", { snapshots: "6 6 0", logs: "- - 11" }],
  ["with entry 7", { logs: "1 1 11", commits: "7 6 2", lost: "1>3" }],
  ["Node 3 says no", { answers: "3>1:no" }],
  ["in one step", { snapshots: "6 6 6", logs: "1 1 -", applied: "7 7 6" }],
  ["gets entry 7", { logs: "1 1 1", applied: "7 7 7" }],
];

/** For each chapter of each story, some of its words and what they claim. The conclusions have no steps. */
export const claims: Readonly<Record<string, StoryClaims>> = {
  election,
  "split-vote": splitVote,
  "log-repair": logRepair,
  "figure-8": figure8,
  "pre-vote": preVote,
  "joint-consensus": jointConsensus,
  lease,
  snapshot,
};
