import { expect, test } from "vitest";
import { confStateOf } from "./conf-state.ts";
import { newEntry } from "./entry.ts";
import { fingerprintMessage } from "./fingerprint.ts";
import type { Message } from "./message.ts";

const joint = { ...confStateOf([1, 2]), votersOutgoing: [1, 2] };
const snapshot = { term: 1, index: 2, confState: confStateOf([1, 2]) };

const id = { term: 1, index: 2 };
const some = [newEntry({ term: 1, index: 3 }, "command", new Uint8Array([7]))];
const other = [newEntry({ term: 1, index: 3 }, "command", new Uint8Array([8]))];
const envelope = { from: 1, to: 2, term: 3 } as const;
const messages: readonly Message[] = [
  { ...envelope, kind: "pre-vote", last: id },
  { ...envelope, kind: "request-vote", last: id },
  { ...envelope, kind: "request-vote", last: { term: 2, index: 2 } },
  { ...envelope, kind: "pre-vote-response", granted: true },
  { ...envelope, kind: "pre-vote-response", granted: false },
  { ...envelope, kind: "request-vote-response", granted: true },
  { ...envelope, kind: "append-entries", prev: id, entries: [], commitIndex: 1 },
  { ...envelope, kind: "append-entries", prev: id, entries: [], commitIndex: 2 },
  { ...envelope, kind: "append-entries", prev: id, entries: some, commitIndex: 1 },
  { ...envelope, kind: "append-entries", prev: id, entries: other, commitIndex: 1 },
  { ...envelope, kind: "append-entries-response", matchIndex: 1 },
  { ...envelope, kind: "append-entries-response", matchIndex: 2 },
  { ...envelope, kind: "append-entries-rejection", prevIndex: 1, hint: id },
  { ...envelope, kind: "append-entries-rejection", prevIndex: 2, hint: id },
  { ...envelope, kind: "request-vote", last: id, transfer: true },
  { ...envelope, kind: "install-snapshot", snapshot },
  { ...envelope, kind: "install-snapshot", snapshot: { ...snapshot, index: 3 } },
  { ...envelope, kind: "install-snapshot", snapshot: { ...snapshot, term: 2 } },
  { ...envelope, kind: "install-snapshot", snapshot: { ...snapshot, confState: joint } },
  { ...envelope, kind: "install-snapshot", snapshot, data: new Uint8Array(1) },
  { ...envelope, kind: "timeout-now" },
  { ...envelope, kind: "transfer-leader" },
  { ...envelope, kind: "heartbeat", commitIndex: 1, readRound: 0 },
  { ...envelope, kind: "heartbeat", commitIndex: 1, readRound: 1 },
  { ...envelope, kind: "heartbeat", commitIndex: 1, readRound: 0, context: new Uint8Array(1) },
  { ...envelope, kind: "heartbeat-response", readRound: 1 },
  { ...envelope, kind: "heartbeat-response", readRound: 0, context: new Uint8Array(1) },
  { ...envelope, kind: "propose", commands: [new Uint8Array([1])] },
  { ...envelope, kind: "propose", commands: [new Uint8Array([1]), new Uint8Array(0)] },
  { ...envelope, kind: "propose", commands: [] },
  { ...envelope, kind: "propose", commands: [new Uint8Array(0)] },
  { ...envelope, kind: "propose", commands: [], change: new Uint8Array(0) },
  { ...envelope, kind: "read-index", readId: 4 },
  { ...envelope, kind: "read-index", readId: 0, context: new Uint8Array(1) },
  { ...envelope, kind: "read-index-response", readId: 4, index: 1 },
  { ...envelope, kind: "read-index-response", readId: 0, index: 1, context: new Uint8Array(1) },
  { ...envelope, kind: "read-index-response", readId: 4, index: 2 },
  { ...envelope, kind: "read-index", readId: 4, senderTerm: 2 },
  { ...envelope, kind: "read-index", readId: 4, senderTerm: 3 },
  { ...envelope, kind: "read-index-response", readId: 4, index: 2, indexTerm: 2 },
  { ...envelope, kind: "read-index-response", readId: 4, index: 2, indexTerm: 3 },
  { ...envelope, kind: "append-entries", prev: id, entries: [], commitIndex: 1, isNotice: true },
];

test("fingerprintMessage tells any two messages apart, and renames both ends", () => {
  const all = messages.flatMap((message) => [
    message,
    { ...message, term: 4 },
    { ...message, from: 3 },
    { ...message, to: 3 },
  ]);
  expect(new Set(all.map((message) => fingerprintMessage(message))).size).toBe(all.length);
  for (const message of messages) {
    const swapped = { ...message, from: 2, to: 1 };
    const text = fingerprintMessage(message, (node) => 3 - node);
    expect(text).toBe(fingerprintMessage(swapped));
  }
});
