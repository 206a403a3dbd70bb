import { at } from "@quorate/core";
import { parseScenario } from "@quorate/sim";
import { expect, test } from "vitest";
import type { NodeStep } from "../src/runs/node-step.ts";
import { ruleOf } from "../src/runs/rule.ts";
import { storyText } from "../src/stories/texts.ts";
import { nodeStepsOf } from "./step-collector.ts";

/** The last step of three nodes, after `script`, in which `1>2 heartbeat` stands for a delivery. */
function lastOf(script: string, head = "raft preVote=false\nhost auto"): NodeStep {
  const nodes = [1, 2, 3].map((id) => `node n${id} pipelined memory\n`).join("");
  const starts = [1, 2, 3].map((id) => `start n${id} seed=1\n`).join("");
  const lines = script.replaceAll(/(\d)>(\d)/g, "deliver n$1 -> n$2").replaceAll("; ", "\n");
  const scenario = parseScenario(`${head}\n${nodes}expect holds\n${starts}${lines}`);
  const nodeSteps = nodeStepsOf(scenario);
  expect(nodeSteps).toHaveLength(scenario.lines.length);
  return at(nodeSteps, nodeSteps.length - 1);
}

function said(nodeStep: NodeStep): string | undefined {
  const rule = ruleOf(nodeStep);
  return rule && `${rule.source} ${rule.name}: ${rule.text}`;
}

const voted = "campaign n1; 1>2 request-vote";
const elected = `${voted}; 2>1 request-vote-response`;
const settled = `${elected}; 1>2 append-entries; 2>1 append-entries-response`;
const asked = `${settled}; tick n1; 1>2 heartbeat; read n2`;
const told = `${settled}; transfer n1 n2; 1>2 timeout-now`;
const removing = `${settled}; change n1 auto -n1; 1>2 append-entries; 2>1 append-entries-response`;

test.each([
  [
    "campaign n1",
    "Node 1 begins term 1 as a candidate and votes for itself; to lead, it needs 2 of",
  ],
  [voted, "§5.2 A vote is granted: Node 2 votes for node 1 in term 1. It had not voted"],
  [`${voted}; 1>2 request-vote term=1 last=0/0`, "It has done so before"],
  [`campaign n2; ${voted}`, "Node 2 has already voted for itself in term 1, so node 1 does not"],
  [`campaign n2; campaign n2; ${voted}`, "is for term 1, but node 2 is already in term 2"],
  [elected, "§5.2 A majority elects: Node 1 leads term 1: nodes 1 and 2 voted for it."],
  [`${elected}; 1>3 request-vote; 3>1 request-vote-response`, "A late answer"],
  [`${settled}; campaign n3; 3>2 request-vote`, "already voted for node 1 in term 1"],
  [
    `${settled}; campaign n3; campaign n3; 3>2 request-vote`,
    "thesis §4.2.3 Loyal to a live leader: Node 2 still follows node 1, so it ignores",
  ],
  [
    `${settled}; forget-leader n2; campaign n3; campaign n3; 3>2 request-vote`,
    "The log of node 3 is empty, but that of node 2 ends with entry 1 of term 1.",
  ],
  [`${settled}; forget-leader n2`, "Node 2 is told that node 1 is gone"],
  [`${elected}; 1>2 append-entries`, "so it adds entry 1."],
  [settled, "Entry 1 is on the disk of nodes 1 and 2, which is enough: it takes 2 of the 3 voters"],
  [`${settled}; 1>3 append-entries; 3>1 append-entries-response`, "which is committed already"],
  [`${settled}; tick n1`, "§5.2 Heartbeats: Node 1 tells the others"],
  [`${settled}; tick n1; 1>2 heartbeat`, "Node 2 learns that the log is committed up to entry 1"],
  [`${settled}; tick n1; 1>3 heartbeat`, "Node 3 learns that node 1 leads term 1"],
  [`${settled}; tick n1 count=20`, "Node 1 has not heard from a majority"],
  [`${settled}; step-down n1`, "The leader resigns"],
  [`${settled}; propose n1 command=1`, "Node 1 adds entry 2 to its log, in term 1."],
  [`${settled}; propose n2 command=1`, "Only a leader takes new entries, and it follows node 1."],
  ["read n1", "No read without a leader"],
  [`${elected}; read n1`, "§8 Too early for a read"],
  [asked, "Node 2 might be behind, so it asks its leader, node 1,"],
  [`${settled}; read n2 in-term; 2>1 read-index`, "the read needs no round of heartbeats"],
  [
    `${settled}; read n2 in-term; 2>1 read-index; 1>2 read-index-response`,
    "up to entry 1. The answer also tells it that this entry is committed.",
  ],
  [`${asked}; 2>1 read-index`, "Node 1 might have been replaced"],
  [
    `${asked}; 2>1 read-index; 1>2 heartbeat; 2>1 heartbeat-response; 1>2 read-index-response`,
    "Node 2 may answer the read once it has applied the log up to entry 1.",
  ],
  [`${settled}; transfer n1 n3`, "When node 3 has its whole log"],
  [`${settled}; transfer n1 n3; propose n1 command=1`, "while it hands over to node 3"],
  [`${settled}; transfer n1 n3; tick n1 count=10`, "Node 3 has not taken over in time"],
  [told, "Node 1 hands over, so node 2 begins term 2 without waiting."],
  [`${told}; 2>1 request-vote`, "Node 1 votes for node 2 in term 2."],
  [
    `${told}; tick n1; 1>2 heartbeat; 2>1 heartbeat-response`,
    "§5.1 The newer term wins: Node 1 was in term 1, and learns that term 2 has begun. It no longer",
  ],
  [`${elected}; change n1 auto -n3`, "A change is refused"],
  [`${settled}; change n1 auto -n3`, "adds a change of the members to its log, as entry 2."],
  [removing, "Node 1 applies the change in entry 2. The group now has nodes 2 and 3."],
  [`${settled}; compact n1`, "Node 1 now has a snapshot of its state as of entry 1."],
  [
    `${settled}; crash n2; start n2 seed=2`,
    "has kept: term 1, a vote for node 1, and a log that ends with entry 1 of term 1.",
  ],
])("ruleOf explains the last step of %s", (script, words) => {
  expect(said(lastOf(script))).toContain(words);
});

test.each([
  ["election", "The timer of node 5 runs out after 11 ticks. It begins term 1"],
  ["election", "Node 1 has a yes from nodes 1 and 2. It needs 3 of the 5 voters."],
  ["election", "Node 3 says no, and node 5 can no longer get 3 of the 5 voters."],
  ["split-vote", "Another election: The timer of node 4 runs out after 12 ticks."],
  [
    "log-repair",
    "expects node 3 to have entry 10 of term 6, but its log ends with entry 4 of term 4",
  ],
  ["log-repair", "expects node 7 to have entry 10 of term 6, but its own is of term 3"],
  [
    "log-repair",
    "Node 6 lacks the leader's entry 10. Node 1 goes back, and tries again from entry 6",
  ],
  ["log-repair", "Node 6 deletes entries 6 to 7 of its log"],
  ["log-repair", "Node 7 deletes entries 4 to 11 of its log"],
  ["figure-8", "§5.4.2 Old entries are not counted: A majority has entry 2 of term 2"],
  ["pre-vote", "Node 3 asks for a pre-vote while node 2 still follows node 1."],
  ["pre-vote", "Node 3 tells node 2 that it could vote for it in term 2."],
  ["pre-vote", "A majority would vote for node 2. Only now does it begin term 2."],
  [
    "joint-consensus",
    "disk of nodes 1, 2 and 3; a commit takes a majority of the old voters (nodes 1, 2 and 3) and one " +
      "of the new (nodes 1, 4 and 5).",
  ],
  ["lease", "may count on it for a lease, so it grants no vote for 9 ticks more"],
  ["snapshot", "Node 1 would go back to entry 3, but has only a snapshot in its place."],
  ["snapshot", "Node 3 replaces its log and its state by the snapshot of node 1"],
])("in the story %s, ruleOf says: %s", (name, words) => {
  const nodeSteps = nodeStepsOf(parseScenario(storyText(name) ?? ""));
  expect(nodeSteps.map(said)).toContainEqual(expect.stringContaining(words));
});

test("ruleOf tells of a vote when it is decided, and of the disk when the answer leaves", () => {
  const head = "raft preVote=false";
  const decided = "campaign n1; ready n1; persist n1; 1>2 request-vote";
  expect(said(lastOf(decided, head))).toContain("A vote is granted");
  expect(said(lastOf(`${decided}; ready n2`, head))).toBeUndefined();
  expect(said(lastOf(`${decided}; ready n2; persist n2`, head))).toContain(
    "Node 2 has written its vote in term 1 to its disk, and only now tells node 1.",
  );
});

test("ruleOf says nothing of an idle tick, nor of a node that breaks the rule", () => {
  expect(said(lastOf("tick n1"))).toBeUndefined();
  const refusal = lastOf(`campaign n2; ${voted}`);
  const { after } = lastOf(voted);
  expect(said({ ...refusal, after })).toBeUndefined();
});

test("ruleOf explains only the effect of a step whose cause is not known", () => {
  expect(said({ ...lastOf(voted), cause: "other" })).toContain("The newer term wins");
  expect(said({ ...lastOf(settled), cause: "other" })).toContain("A majority commits");
});

test.each([0, 1])("a notice after entry %i is not said to be confirmed", (index) => {
  const step = lastOf(`${settled}; tick n1; 1>2 heartbeat; tick n1; 1>2 heartbeat`);
  const body = {
    prev: { term: index, index },
    entries: [],
    commitIndex: index,
    isNotice: true,
  } as const;
  const received = { kind: "append-entries", from: 1, to: 2, term: 1, ...body } as const;
  expect(said({ ...step, received, sent: [] })).toContain(
    "Node 2 learns nothing new, and does not answer",
  );
});
