import { type Message, newEntry, none } from "@quorate/core";
import { decodeBatch, decodeFrame } from "@quorate/wire";
import { expect, test } from "vitest";
import { Outbox } from "./outbox.ts";
import type { Network } from "../api/ports.ts";

function newBench(
  reachable: (to: number) => boolean,
  isFutile?: () => boolean,
): {
  outbox: Outbox;
  frames: { to: number; messages: Message[] }[];
  unreachable: number[];
} {
  const frames: { to: number; messages: Message[] }[] = [];
  const unreachable: number[] = [];
  const network: Network = {
    open: async () => {},
    send: (to, chunks) => {
      if (!reachable(to)) return false;
      frames.push({ to, messages: decodeBatch(decodeFrame(chunks).payload) });
      return true;
    },
    setPeers: () => {},
    setRemoved: () => {},
    close: async () => {},
  };
  const outbox = new Outbox(network, (peer) => unreachable.push(peer), undefined, isFutile);
  return { outbox, frames, unreachable };
}

function append(to: number, index: number, bytes: number): Message {
  const entries = [newEntry({ term: 1, index }, "command", new Uint8Array(bytes))];
  const prev = { term: 1, index: index - 1 };
  return { kind: "append-entries", from: 1, to, term: 1, prev, entries, commitIndex: 0 };
}

function heartbeat(to: number, readRound: number): Message {
  return { kind: "heartbeat", from: 1, to, term: 1, commitIndex: 0, readRound };
}

test("Outbox sends one frame per peer, with its messages in order", () => {
  const { outbox, frames } = newBench(() => true);
  outbox.add([heartbeat(2, 1), heartbeat(3, 2)]);
  outbox.add([append(2, 5, 10), heartbeat(2, 3)]);
  expect(frames).toEqual([]);
  outbox.flush();
  expect(frames.map(({ to, messages }) => [to, messages.map(({ kind }) => kind)])).toEqual([
    [2, ["heartbeat", "append-entries", "heartbeat"]],
    [3, ["heartbeat"]],
  ]);
  outbox.flush();
  expect(frames).toHaveLength(2);
});

test("Outbox splits what is large into several frames, and never one message", () => {
  const { outbox, frames } = newBench(() => true);
  const kibi = 1024;
  outbox.add([append(2, 2, 150 * kibi), append(2, 3, 150 * kibi), append(2, 4, 25 * kibi)]);
  outbox.add([append(2, 5, 750 * kibi), heartbeat(2, 1)]);
  outbox.flush();
  expect(frames.map(({ messages }) => messages.length)).toEqual([1, 1, 2, 1]);
  expect(frames[0]?.messages).toEqual([heartbeat(2, 1)]);
});

test.each([
  [[252, 4], [2]],
  [[252, 128], [2]],
  [
    [252, 140],
    [1, 1],
  ],
  [
    [252, 252, 252, 16],
    [1, 1, 2],
  ],
])("Outbox sends no short rest as a frame of its own: %j KiB", (sizes, counts) => {
  const { outbox, frames } = newBench(() => true);
  outbox.add(sizes.map((size, place) => append(2, 2 + place, size * 1024)));
  outbox.flush();
  expect(frames.map(({ messages }) => messages.length)).toEqual(counts);
});

test("Outbox tells of a peer that a frame could not be sent to, and sends it no more of the turn", () => {
  const { outbox, frames, unreachable } = newBench((to) => to !== 2);
  outbox.add([append(2, 2, 2_000_000), append(2, 3, 2_000_000), heartbeat(3, 1)]);
  outbox.flush();
  expect(unreachable).toEqual([2]);
  expect(frames.map(({ to }) => to)).toEqual([3]);
});

test("Outbox makes up for the latest heartbeat that a peer missed, once, and until the next tick", () => {
  let isConnected = false;
  const { outbox, frames } = newBench(() => isConnected);
  outbox.add([
    heartbeat(2, 1),
    heartbeat(2, 2),
    append(2, 5, 10),
    heartbeat(3, 3),
    append(4, 5, 10),
  ]);
  outbox.flush();
  isConnected = true;
  const leader = { role: "leader", term: 1, leader: 1 } as const;
  expect([2, 2, 4].map((peer) => outbox.makeUp(peer, leader))).toEqual([true, false, false]);
  outbox.onTicks();
  expect(outbox.makeUp(3, leader)).toBe(false);
  outbox.flush();
  expect(frames).toEqual([{ to: 2, messages: [heartbeat(2, 2)] }]);
});

const votes = { from: 1, to: 2, term: 1 } as const;
const request: Message = { kind: "request-vote", ...votes, last: { term: 1, index: 5 } };
const answer: Message = { kind: "request-vote-response", ...votes, granted: true };

test.each([
  ["a request for a vote, during its election", request, "candidate", 1, none, true],
  ["a vote, during its election", answer, "follower", 1, none, true],
  ["no request of an earlier term", request, "candidate", 2, none, false],
  ["no request of a candidate that has given up", request, "pre-candidate", 1, none, false],
  ["no vote once there is a leader", answer, "follower", 1, 3, false],
  ["no heartbeat of a leader that has stepped down", heartbeat(2, 1), "follower", 1, none, false],
] as const)("Outbox makes up for %s", (_, message, role, term, leader, isSent) => {
  let isConnected = false;
  const { outbox, frames } = newBench(() => isConnected);
  outbox.add([message]);
  outbox.flush();
  if (message.kind !== "heartbeat") outbox.onTicks();
  isConnected = true;
  expect(outbox.makeUp(2, { role, term, leader })).toBe(isSent);
  outbox.flush();
  expect(frames).toEqual(isSent ? [{ to: 2, messages: [message] }] : []);
});

test("Outbox does not make up for a request that has become futile", () => {
  let isFutile = false;
  const { outbox } = newBench(
    () => false,
    () => isFutile,
  );
  outbox.add([request]);
  outbox.flush();
  isFutile = true;
  expect(outbox.makeUp(2, { role: "candidate", term: 1, leader: none })).toBe(false);
});
