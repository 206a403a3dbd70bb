import { RaftError } from "@quorate/core";
import { decodeForward, decodeForwardResult, decodeFrame, type Frame } from "@quorate/wire";
import { expect, test } from "vitest";
import { recentRequestCountMax } from "./seen-requests.ts";
import type { Network } from "../api/ports.ts";
import { ManualClock, SeededRandom } from "../testing.ts";
import { Deadlines } from "../time/deadlines.ts";
import { PeerRequests, refusalOfTerm } from "./peer-requests.ts";

function newRequests(network: Network, seed: number): PeerRequests {
  const clock = new ManualClock();
  const deadlines = new Deadlines(clock, (work) => work());
  return new PeerRequests({ clock, random: new SeededRandom(seed), network }, deadlines);
}

/** A network that keeps what it is given to send. */
function newNetwork(accepts: boolean): { network: Network; sent: { to: number; frame: Frame }[] } {
  const sent: { to: number; frame: Frame }[] = [];
  const network: Network = {
    open: async () => {},
    send: (to, chunks) => {
      if (accepts) sent.push({ to, frame: decodeFrame(chunks) });
      return accepts;
    },
    setPeers: () => {},
    setRemoved: () => {},
    close: async () => {},
  };
  return { network, sent };
}

test("PeerRequests.forward gives every request an id of its own, from a random start", () => {
  const { network, sent } = newNetwork(true);
  const one = newRequests(network, 1);
  const other = newRequests(network, 2);
  const first = one.forward(3, Uint8Array.of(7), 1000);
  expect(one.forward(3, Uint8Array.of(7), 1000)).toBe(first + 1);
  expect(other.forward(3, Uint8Array.of(7), 1000)).not.toBe(first);
  const [{ to, frame } = { to: 0, frame: { type: "raft", payload: new Uint8Array() } }] = sent;
  expect(to).toBe(3);
  expect(decodeForward(frame.payload)).toEqual({
    requestId: first,
    command: Uint8Array.of(7),
    timeoutMs: 1000,
  });
});

test("PeerRequests.forward gives no id to what did not leave", () => {
  const { network } = newNetwork(false);
  expect(newRequests(network, 1).forward(3, Uint8Array.of(7), 1000)).toBe(0);
});

test("PeerRequests.answerForward tells a result, or an error with its code, text and leader", () => {
  const { network, sent } = newNetwork(true);
  const requests = newRequests(network, 1);
  requests.answerForward(2, 5, { index: 9, result: Uint8Array.of(1) });
  requests.answerForward(2, 6, new RaftError("not_leader", "ask another", { leader: 3 }));
  expect(sent.map(({ frame }) => decodeForwardResult(frame.payload))).toEqual([
    { requestId: 5, ok: true, index: 9, result: Uint8Array.of(1) },
    { requestId: 6, ok: false, code: "not_leader", message: "ask another", leader: 3 },
  ]);
});

test("PeerRequests.isNew takes a command that any number of calls have overtaken, once", () => {
  const requests = newRequests(newNetwork(true).network, 1);
  requests.isNew(1, "call", 1);
  for (let id = 3; id < 2 * recentRequestCountMax; id++) requests.isNew(1, "call", id);
  expect(requests.isNew(1, "forward", 2)).toBe(true);
  expect(requests.isNew(1, "forward", 2)).toBe(false);
});

test("PeerRequests keeps the requests of each peer apart, until it is told to forget them", () => {
  const requests = newRequests(newNetwork(true).network, 1);
  const areNew = () => [1, 2].map((peer) => requests.isNew(peer, "forward", 1));
  expect(areNew()).toEqual([true, true]);
  requests.forget(1);
  expect(areNew()).toEqual([true, false]);
});

test("a request for the leader of an earlier term is refused", () => {
  const codes = [4, 5, 6, undefined].map((term) => refusalOfTerm(term, 5)?.code);
  expect(codes).toEqual(["not_leader", undefined, undefined, undefined]);
});
