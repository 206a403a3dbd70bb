import { type Message, newEntry, none } from "@quorate/core";
import { BatchFramer, decodeBatch, decodeFrame } from "@quorate/wire";
import { expect, test } from "vitest";
import { fakeComponents } from "../../test/fake-components.ts";
import { FrameSender } from "./frame-sender.ts";
import { VotePromises } from "./vote-promises.ts";
import type { Network } from "../api/ports.ts";

function newBench(
  reachable: (to: number) => boolean,
  isFutile = (): boolean => false,
): {
  frameSender: FrameSender;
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
    queuedBytes: () => 0,
    setPeers: () => {},
    setRemoved: () => {},
    close: async () => {},
  };
  const components = fakeComponents({
    options: { network },
    node: { reportUnreachable: (peer) => unreachable.push(peer) },
    members: { isFutile },
    witnesses: {},
    leadership: { onSent() {} },
    observer: { onSent() {} },
  });
  const frameSender = new FrameSender(components, new BatchFramer(), new VotePromises(components));
  return { frameSender, frames, unreachable };
}

function append(to: number, index: number, bytes: number): Message {
  const entries = [newEntry({ term: 1, index }, "command", new Uint8Array(bytes))];
  const prev = { term: 1, index: index - 1 };
  return { kind: "append-entries", from: 1, to, term: 1, prev, entries, commitIndex: 0 };
}

function heartbeat(to: number, readRound: number): Message {
  return { kind: "heartbeat", from: 1, to, term: 1, commitIndex: 0, readRound };
}

test("FrameSender sends one frame per peer, with its messages in order", () => {
  const { frameSender, frames } = newBench(() => true);
  frameSender.add([heartbeat(2, 1), heartbeat(3, 2)]);
  frameSender.add([append(2, 5, 10), heartbeat(2, 3)]);
  expect(frames).toEqual([]);
  frameSender.flush();
  expect(frames.map(({ to, messages }) => [to, messages.map(({ kind }) => kind)])).toEqual([
    [2, ["heartbeat", "append-entries", "heartbeat"]],
    [3, ["heartbeat"]],
  ]);
  frameSender.flush();
  expect(frames).toHaveLength(2);
});

test("FrameSender splits what is large into several frames, and never one message", () => {
  const { frameSender, frames } = newBench(() => true);
  const kibi = 1024;
  frameSender.add([append(2, 2, 150 * kibi), append(2, 3, 150 * kibi), append(2, 4, 25 * kibi)]);
  frameSender.add([append(2, 5, 750 * kibi), heartbeat(2, 1)]);
  frameSender.flush();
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
])("FrameSender sends no short rest as a frame of its own: %j KiB", (sizes, counts) => {
  const { frameSender, frames } = newBench(() => true);
  frameSender.add(sizes.map((size, place) => append(2, 2 + place, size * 1024)));
  frameSender.flush();
  expect(frames.map(({ messages }) => messages.length)).toEqual(counts);
});

test("FrameSender reports a peer whose frame was refused, and sends it no more in that turn", () => {
  const { frameSender, frames, unreachable } = newBench((to) => to !== 2);
  frameSender.add([append(2, 2, 2_000_000), append(2, 3, 2_000_000), heartbeat(3, 1)]);
  frameSender.flush();
  expect(unreachable).toEqual([2]);
  expect(frames.map(({ to }) => to)).toEqual([3]);
});

test("FrameSender makes up for the latest heartbeat that a peer missed, once, until the next tick", () => {
  let isConnected = false;
  const { frameSender, frames } = newBench(() => isConnected);
  frameSender.add([
    heartbeat(2, 1),
    heartbeat(2, 2),
    append(2, 5, 10),
    heartbeat(3, 3),
    append(4, 5, 10),
  ]);
  frameSender.flush();
  isConnected = true;
  const leader = { role: "leader", term: 1, leader: 1 } as const;
  expect([2, 2, 4].map((peer) => frameSender.resendMissed(peer, leader))).toEqual([
    true,
    false,
    false,
  ]);
  frameSender.onTicks();
  expect(frameSender.resendMissed(3, leader)).toBe(false);
  frameSender.flush();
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
] as const)("FrameSender makes up for %s", (_, message, role, term, leader, isSent) => {
  let isConnected = false;
  const { frameSender, frames } = newBench(() => isConnected);
  frameSender.add([message]);
  frameSender.flush();
  if (message.kind !== "heartbeat") frameSender.onTicks();
  isConnected = true;
  expect(frameSender.resendMissed(2, { role, term, leader })).toBe(isSent);
  frameSender.flush();
  expect(frames).toEqual(isSent ? [{ to: 2, messages: [message] }] : []);
});

test("FrameSender does not make up for a request that has become futile", () => {
  let isFutile = false;
  const { frameSender } = newBench(
    () => false,
    () => isFutile,
  );
  frameSender.add([request]);
  frameSender.flush();
  isFutile = true;
  expect(frameSender.resendMissed(2, { role: "candidate", term: 1, leader: none })).toBe(false);
});
