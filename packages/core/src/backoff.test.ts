import { expect, test } from "vitest";
import { newEntry, origin } from "./entry.ts";
import type { Term, Ticks } from "./ids.ts";
import type { Message, RequestVote } from "./message.ts";
import type { RaftOptions } from "./options.ts";
import { RaftNode } from "./raft-node.ts";

/** The default election timeout. */
const timeout = 10;

/** Node 1 of five, as the candidate of term 1, whose vote took `syncTicks` to become durable. */
function candidate(syncTicks: Ticks, options: RaftOptions = {}): RaftNode {
  const node = new RaftNode(1, [2, 3, 4, 5], { preVote: false, ...options });
  node.campaign();
  for (let tick = 0; tick < syncTicks; tick++) node.tick();
  node.advance(node.ready());
  return node;
}

/** Lets `count` ticks pass on a fast disk. */
function pass(node: RaftNode, count: Ticks): void {
  for (let tick = 0; tick < count; tick++) {
    node.tick();
    node.advance(node.ready());
  }
}

function passTimeout(node: RaftNode): void {
  const { electionElapsedTicks, electionTimeoutTicks } = node.status();
  pass(node, electionTimeoutTicks - electionElapsedTicks);
}

function vote(from: number, term: Term, granted = true): Message {
  return { kind: "request-vote-response", from, to: 1, term, granted };
}

function request(from: number, term: Term): RequestVote {
  return { kind: "request-vote", from, to: 1, term, last: origin };
}

function heartbeat(term: Term): Message {
  return { kind: "heartbeat", from: 2, to: 1, term, commitIndex: 0, readRound: 0 };
}

/** Checks that the timeout was drawn from `[least, 2 * least)`. */
function expectTimeoutFrom(node: RaftNode, least: Ticks): void {
  const { electionTimeoutTicks } = node.status();
  expect(electionTimeoutTicks).toBeGreaterThanOrEqual(least);
  expect(electionTimeoutTicks).toBeLessThan(2 * least);
}

test.each([
  [3, timeout],
  [20, 60],
  [6000, 8 * timeout],
])("after its vote took %i ticks to sync, a candidate waits at least %i", (syncTicks, least) => {
  const node = candidate(syncTicks);
  expectTimeoutFrom(node, least);
});

test("a node whose next sync is fast has the configured timeout again", () => {
  const node = candidate(20);
  passTimeout(node);
  expect(node.term).toBe(2);
  expectTimeoutFrom(node, timeout);
});

test("a node that has only learned of a term does not campaign while that term is being synced", () => {
  const node = new RaftNode(1, [2, 3]);
  node.step({ kind: "pre-vote-response", from: 2, to: 1, term: 1, granted: false });
  for (let tick = 0; tick < 5 * timeout; tick++) node.tick();
  expect(node.role).toBe("follower");
});

test("a vote that arrives after its election has timed out doubles the timeout, once", () => {
  const node = candidate(0);
  passTimeout(node);
  passTimeout(node);
  node.step(vote(2, 1));
  expectTimeoutFrom(node, 2 * timeout);
  node.step(vote(3, 1));
  node.step(vote(2, 2));
  expectTimeoutFrom(node, 2 * timeout);

  passTimeout(node);
  node.step(vote(3, 2));
  expectTimeoutFrom(node, 2 * timeout);
  node.step(vote(2, 3));
  expectTimeoutFrom(node, 4 * timeout);
});

test("a candidate allows three times as long as a vote has taken", () => {
  const node = candidate(0);
  pass(node, 9);
  node.step(vote(3, 1));
  expectTimeoutFrom(node, 27);
});

test("after a split vote, the better candidate waits only the configured timeout, and the other one longer", () => {
  const better = candidate(20);
  better.step(request(2, 1));
  expectTimeoutFrom(better, timeout);

  const worse = candidate(20);
  worse.step({ ...request(2, 1), last: { term: 1, index: 1 } });
  expectTimeoutFrom(worse, 60);
});

test.each([
  [2, 3],
  [3, 2],
])("a candidate that has a better rival does not go first, if %i asks before %i", (...rivals) => {
  const node = candidate(20);
  for (const from of rivals) {
    node.step({ ...request(from, 1), last: from === 2 ? { term: 1, index: 1 } : origin });
  }
  expectTimeoutFrom(node, 60);
});

test("a node goes first in three terms, and then waits out its longer timeout once", () => {
  const node = candidate(0);
  pass(node, 9);
  node.step(vote(3, 1));
  for (const least of [timeout, timeout, timeout, 27, timeout]) {
    node.step(request(2, node.term));
    expectTimeoutFrom(node, least);
    passTimeout(node);
    expectTimeoutFrom(node, 27);
  }
});

test("a node from an image of 0.8.0 never goes first, so that its flight record replays", () => {
  const image = candidate(20).image();
  const backoff = image.backoff && { ...image.backoff, rank: undefined };
  const node = RaftNode.fromImage({ ...image, backoff });
  node.step(request(2, 1));
  expectTimeoutFrom(node, 60);
});

test("a rival's late request counts only if its refusal has overtaken it", () => {
  const node = candidate(0);
  passTimeout(node);
  node.step(vote(2, 2, false));
  node.step(request(3, 1));
  expectTimeoutFrom(node, timeout);
  node.step(request(2, 1));
  expectTimeoutFrom(node, 2 * timeout);
});

test("a late refusal changes no timeout, since it has not waited for a disk", () => {
  const node = candidate(0);
  passTimeout(node);
  node.step(vote(2, 1, false));
  expectTimeoutFrom(node, timeout);
});

test.each([true, false])("a partition changes no timeout, with preVote %s", (preVote) => {
  const node = new RaftNode(1, [2, 3, 4, 5], { preVote });
  node.step(heartbeat(1));
  for (let round = 0; round < 50; round++) {
    passTimeout(node);
    const term = node.term + 1;
    node.step({ kind: "pre-vote-response", from: 2, to: 1, term, granted: true });
    expectTimeoutFrom(node, timeout);
  }
});

test("a follower waits only the configured timeout for its leader, however slow its disk is", () => {
  const node = candidate(20);
  node.step(heartbeat(2));
  for (let tick = 0; tick < timeout - 1; tick++) node.tick();
  expectTimeoutFrom(node, timeout);
  node.step(request(3, 3));
  expect(node.term).toBe(2);
  node.tick();
  node.step(request(3, 3));
  expect(node.status()).toMatchObject({ term: 3, vote: 3 });
});

test("a leader that was slow to be elected checks its quorum after the configured timeout", () => {
  const node = candidate(20);
  node.step(vote(2, 1));
  node.step(vote(3, 1));
  pass(node, timeout - 1);
  expect(node.role).toBe("leader");
  pass(node, 1);
  expect(node.role).toBe("follower");
});

test("a leader that steps down before it has committed waits only the configured timeout, in its own term", () => {
  const node = candidate(20);
  node.step(vote(2, 1));
  node.step(vote(3, 1));
  pass(node, timeout + 1);
  expect(node.role).toBe("follower");
  expectTimeoutFrom(node, timeout);
  node.campaign();
  expectTimeoutFrom(node, 60);
});

test.each([
  ["keeps", 0, 27],
  ["gives up", 1, timeout],
])(
  "a node %s its longer timeout if its last leader has committed %i entries",
  (_, count, least) => {
    const node = candidate(0);
    pass(node, 9);
    node.step(vote(3, 1));
    const entries = [newEntry({ term: 2, index: 1 }, "no-op")];
    const append = { kind: "append-entries", from: 2, to: 1, term: 2, prev: origin } as const;
    node.step({ ...append, entries, commitIndex: count });
    pass(node, 1);
    node.forgetLeader();
    pass(node, 1);
    expectTimeoutFrom(node, least);
  },
);

test("a copy and an image keep the longer timeout", () => {
  const node = candidate(20);
  for (const other of [node.copy(), RaftNode.fromImage(node.image())]) {
    other.campaign();
    expectTimeoutFrom(other, 60);
  }
});
