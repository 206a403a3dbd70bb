import { stripVTControlCharacters } from "node:util";
import type { NodeStatus } from "@quorate/client";
import { confStateOf } from "@quorate/core";
import type { Finding } from "@quorate/runtime";
import { expect, test } from "vitest";
import { openingLines } from "./opening-lines.ts";

/** One of three voters, of which node 1 leads. `contacts` says what is unusual about each peer. */
function node(id: number, contacts: Record<number, object> = {}, own: object = {}): NodeStatus {
  const peers = [1, 2, 3]
    .filter((peer) => peer !== id)
    .map((peer) => ({ id: peer, connected: true, heardAgoMs: 0, stalledMs: 0, ...contacts[peer] }));
  return {
    ...{ id, role: id === 1 ? "leader" : "follower", state: "running", term: 2, leader: 1 },
    ...{ clusterId: "a", confState: confStateOf([1, 2, 3]), confIndex: 1, electionTimeoutMs: 1000 },
    ...{ commitIndex: 9, appliedIndex: 9, progress: [], peers, strain: { applyStalledMs: 0 } },
    ...own,
  } as unknown as NodeStatus;
}

/** What an instance adds to its status, if the leader has told it this `health` of node 3. */
function told(health: string): object {
  const instances = ["healthy", "healthy", health].map((each, at) => {
    return { id: at + 1, zone: "", host: "", health: each, isLeaving: false };
  });
  return { forming: { phase: "joined", onLoss: "stop", instances } };
}

function said(statuses: readonly NodeStatus[], findings: readonly Finding[] = []): string {
  return stripVTControlCharacters(openingLines(statuses, findings).join("\n"));
}

const [gone, quiet] = [{ connected: false }, { heardAgoMs: 5000 }];
const healthy = /^The group is healthy\.\nnext loss: Any one \w+ can fail/;
const oneDown =
  /^The group is working, but one \w+ is down\.\nnext loss: If one more voter is lost/;
const unknown = /^The health of the group is not known[^\n]*$/;

test.for<[string, NodeStatus[], RegExp]>([
  ["all members", [node(1), node(2), node(3)], healthy],
  ["a follower, to which the other has nothing to say", [node(2, { 3: quiet })], healthy],
  ["a follower that misses the other", [node(2, { 3: gone })], oneDown],
  ["a leader whose follower is paused", [node(2), node(1, { 3: quiet })], oneDown],
  ["an instance whose leader misses another", [node(2, {}, told("silent"))], oneDown],
  ["an instance whose leader hears another", [node(2, { 3: gone }, told("healthy"))], healthy],
  [
    "an instance that misses its leader",
    [node(2, { 1: gone }, told("healthy"))],
    /^The group is unavailable/,
  ],
  [
    "a survivor",
    [node(2, { 1: gone, 3: gone }, { leader: 0 })],
    /^Node 2 reaches only 1 of 3 voters/,
  ],
  [
    "a leader whose follower stores nothing",
    [node(1, { 3: { stalledMs: 5000 } }, { progress: [{ id: 3, matchIndex: 4 }] })],
    /^The group is working, but one member is lagging/,
  ],
  [
    "a full disk",
    [node(1), node(3, {}, { state: "full" })],
    /If one more voter.*\n {2}Node 3 does not count/,
  ],
  [
    "a stranger with the id of a member",
    [node(1, { 3: gone }), node(3, {}, { clusterId: "b" })],
    oneDown,
  ],
  ["nobody", [], unknown],
  ["a member that has failed", [node(1, {}, { state: "failed" })], unknown],
  ["a node that waits to be added", [node(4)], unknown],
  ["a server that reports no contacts", [node(1, {}, { peers: undefined })], unknown],
])("the opening, according to %s", ([, statuses, expected]) => {
  expect(said(statuses)).toMatch(expected);
});

test("a finding about a job adds a sentence, and one about the group changes the first", () => {
  const warning = { severity: "warning", message: "", remedy: "" } as const;
  expect(said([node(1)], [{ code: "job_failing", ...warning }])).toMatch(
    /^The group is healthy\. At least one job needs attention\./,
  );
  expect(said([node(1)], [{ code: "disk_slow", ...warning }])).toMatch(
    /^The group needs attention\.\n/,
  );
});

test("a witness that gets no entries is no spare voter", () => {
  const refused = { severity: "warning", message: "", remedy: "", peers: [3] } as const;
  expect(said([node(1), node(2)], [{ code: "witness_refused", ...refused }])).toMatch(
    /next loss: If a voter is lost/,
  );
});
