import { expect, test } from "vitest";
import { type EntryId, newEntry, origin } from "./entry.ts";
import type { NodeId, Term } from "./ids.ts";
import { RaftNode } from "./raft-node.ts";

const kept = { term: 1, index: 1 };
const doubted = { term: 1, index: 3 };

/** Node 1, which holds the entry 1/1, and may have acknowledged 1/2 and 1/3 before it crashed. */
function nodeInDoubt(peers: readonly NodeId[] = [2, 3]): RaftNode {
  const hardState = { term: 1, vote: 2, commitIndex: 0 };
  const storage = { hardState, base: origin, entries: [newEntry(kept, "no-op")], doubted };
  const node = new RaftNode(1, peers, { storage, preVote: false });
  node.advance(node.ready());
  return node;
}

/** Whether `node` grants a request that `from` makes for `term`, with a log that ends at `last`. */
function grants(
  node: RaftNode,
  kind: "pre-vote" | "request-vote",
  from: NodeId,
  term: Term,
  last: EntryId,
): boolean {
  node.step({ kind, from, to: 1, term, last });
  const ready = node.ready();
  node.advance(ready);
  const answers = [...ready.messages, ...ready.messagesAfterPersist];
  return answers.some((answer) => "granted" in answer && answer.granted);
}

function campaignWithVotesOf(node: RaftNode, voters: readonly NodeId[]): void {
  node.campaign();
  node.advance(node.ready());
  for (const from of voters) {
    node.step({ kind: "request-vote-response", from, to: 1, term: node.term, granted: true });
  }
}

test("a node in doubt leaves the term of the lost write, and so deposes a leader that counts on it", () => {
  const node = nodeInDoubt();
  expect(node.status()).toMatchObject({ term: 2, vote: 0, doubted });
  node.step({ kind: "heartbeat", from: 2, to: 1, term: 1, commitIndex: 3, readRound: 0 });
  expect(node.ready().messages).toMatchObject([{ kind: "heartbeat-response", term: 2 }]);
});

test("a node in doubt votes only for a log that has what it may have lost", () => {
  const node = nodeInDoubt();
  expect(grants(node, "request-vote", 2, 3, { term: 1, index: 2 })).toBe(false);
  expect(grants(node, "request-vote", 2, 3, doubted)).toBe(true);
});

test("a node in doubt lets an election begin, in which voters that never campaign show their logs", () => {
  expect(grants(nodeInDoubt(), "pre-vote", 2, 3, kept)).toBe(true);
});

test("once all other voters have shown their logs, the best of these is good enough", () => {
  const node = nodeInDoubt();
  const best = { term: 1, index: 2 };
  expect(grants(node, "request-vote", 2, 3, best)).toBe(false);
  expect(grants(node, "request-vote", 3, 3, kept)).toBe(false);
  expect(grants(node, "request-vote", 2, 3, best)).toBe(true);
});

test("a log that is shown in the term of the lost write does not count, since it may still grow", () => {
  const node = nodeInDoubt();
  grants(node, "pre-vote", 3, 2, kept);
  expect(grants(node, "request-vote", 2, 3, kept)).toBe(false);
});

test("a node in doubt does not count its own vote until all other voters have given theirs", () => {
  const node = nodeInDoubt();
  campaignWithVotesOf(node, [2]);
  expect(node.role).toBe("candidate");
  const pair = nodeInDoubt([2]);
  campaignWithVotesOf(pair, [2]);
  expect(pair.role).toBe("leader");
});

test("the only voter has nobody to wait for", () => {
  const node = nodeInDoubt([]);
  campaignWithVotesOf(node, []);
  expect(node.role).toBe("leader");
});

test("a node that has caught up has no more doubt", () => {
  const node = nodeInDoubt();
  const entries = [newEntry({ term: 3, index: 2 }, "no-op")];
  node.step({
    kind: "append-entries",
    from: 2,
    to: 1,
    term: 3,
    prev: kept,
    entries,
    commitIndex: 0,
  });
  expect(node.status()).not.toHaveProperty("doubted");
});

test("a pre-vote waits until the term that it shows is durable", () => {
  const node = new RaftNode(1, [2, 3]);
  node.step({ kind: "pre-vote-response", from: 2, to: 1, term: 5, granted: false });
  node.campaign();
  const { messages, messagesAfterPersist } = node.ready();
  expect([messages.length, messagesAfterPersist.length]).toEqual([0, 2]);
});
