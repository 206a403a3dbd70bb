import { expect, test } from "vitest";
import { confStateOf } from "./conf-state.ts";
import { newEntry, origin } from "./entry.ts";
import { heldCountMax } from "./held-messages.ts";
import type { Message } from "./message.ts";
import { RaftNode } from "./raft-node.ts";
import type { Ready } from "./ready.ts";

function newNode(): RaftNode {
  return new RaftNode(1, [2, 3], { holdMessages: true, preVote: false });
}

/** One entry from the leader of `term`, which is node `term + 1`. */
function append(index: number, term = 1): Message {
  const prev = index === 1 ? origin : { term, index: index - 1 };
  const entries = [newEntry({ term, index }, "command", Uint8Array.of(term))];
  return { kind: "append-entries", from: term + 1, to: 1, term, prev, entries, commitIndex: 0 };
}

/** Steps `messages`, and accepts the Ready that follows. */
function accepted(node: RaftNode, ...messages: Message[]): Ready {
  for (const message of messages) node.step(message);
  const ready = node.ready();
  expect(ready.messagesAfterPersist).toEqual([]);
  node.accept(ready);
  return ready;
}

const header = { from: 2, to: 1, term: 1 };
const snapshot = { term: 1, index: 5, confState: confStateOf([1, 2, 3]) };

test.each<[string, (node: RaftNode) => void, object[]]>([
  ["a request for votes", (node) => node.campaign(), [{ to: 2 }, { to: 3 }]],
  [
    "a vote",
    (node) => node.step({ kind: "request-vote", last: origin, ...header }),
    [{ granted: true }],
  ],
  ["the answer to entries", (node) => node.step(append(1)), [{ matchIndex: 1 }]],
  [
    "the answer to a snapshot",
    (node) => node.step({ kind: "install-snapshot", snapshot, ...header }),
    [{ matchIndex: 5 }],
  ],
])("%s leaves once, and only when its Ready is durable", (_, act, expected) => {
  const node = newNode();
  act(node);
  const { number, messages } = accepted(node);
  expect(messages).toEqual([]);
  expect(node.hasReady).toBe(false);
  node.persisted(number);
  expect(node.hasReady).toBe(true);
  expect(accepted(node).messages).toMatchObject(expected);
  expect(node.hasReady).toBe(false);
});

test("each write releases its own messages, while later writes are under way", () => {
  const node = newNode();
  const first = accepted(node, append(1));
  accepted(node, append(2));
  const third = accepted(node, append(3));
  node.persisted(first.number);
  expect(accepted(node, append(3)).messages).toMatchObject([{ matchIndex: 1 }]);
  node.persisted(third.number);
  expect(node.ready().messages).toMatchObject([2, 3, 3].map((matchIndex) => ({ matchIndex })));
});

test("the answer to a repeated append needs no Ready of its own, and waits only for a write", () => {
  const node = newNode();
  const { number } = accepted(node, append(1));
  node.step(append(1));
  expect(node.hasReady).toBe(false);
  node.persisted(number);
  expect(accepted(node).messages).toHaveLength(2);
  expect(accepted(node, append(1)).messages).toMatchObject([{ matchIndex: 1 }]);
});

test("advance releases no answer to entries that arrived after ready()", () => {
  const node = newNode();
  node.step(append(1));
  const ready = node.ready();
  node.step(append(2));
  node.advance(ready);
  expect(node.ready()).toMatchObject({ messages: [{ matchIndex: 1 }], entries: [{ index: 2 }] });
});

test("a message that is released between ready() and accept is in the next Ready", () => {
  const node = newNode();
  const first = accepted(node, append(1));
  node.step(append(2));
  const second = node.ready();
  node.persisted(first.number);
  node.accept(second);
  expect(node.ready().messages).toMatchObject([{ matchIndex: 1 }]);
});

test("the write of a replaced entry does not release the answer to its replacement", () => {
  const node = newNode();
  const first = accepted(node, append(1));
  const second = accepted(node, append(1, 2));
  node.persisted(first.number);
  expect(accepted(node).messages).toMatchObject([{ to: 2, term: 1 }]);
  node.persisted(second.number);
  expect(accepted(node).messages).toMatchObject([{ to: 3, term: 2 }]);
});

test("a node whose disk hangs holds a limited number of messages, and answers heartbeats", () => {
  const node = newNode();
  const { number } = accepted(node, append(1));
  for (let count = 0; count < heldCountMax + 10; count++) node.step(append(1));
  const { messages } = accepted(node, {
    kind: "heartbeat",
    commitIndex: 0,
    readRound: 0,
    ...header,
  });
  expect(messages).toMatchObject([{ kind: "heartbeat-response" }]);
  node.persisted(number);
  expect(accepted(node).messages.length).toBe(heldCountMax);
});

test("copies and images keep the held messages, each for itself", () => {
  const node = newNode();
  const { number } = accepted(node, append(1));
  const fingerprint = node.fingerprint();
  for (const each of [node.copy(), RaftNode.fromImage(node.image()), node]) {
    expect(each.fingerprint()).toBe(fingerprint);
    expect(accepted(each, append(1)).messages).toEqual([]);
    each.persisted(number);
    expect(each.ready().messages).toHaveLength(2);
  }
});

test("a fingerprint shows which write a held message waits for", () => {
  const [early, late] = [newNode(), newNode()];
  const commit: Message = { kind: "heartbeat", commitIndex: 1, readRound: 0, ...header };
  accepted(early, append(1), append(1));
  accepted(early, commit);
  accepted(late, append(1));
  accepted(late, commit, append(1));
  expect(early.fingerprint()).not.toBe(late.fingerprint());
});
