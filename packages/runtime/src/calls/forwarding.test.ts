import { RaftError } from "@quorate/core";
import { decodeForward, decodeForwardResult, decodeFrame, type Frame } from "@quorate/wire";
import { expect, test } from "vitest";
import { Forwarding } from "./forwarding.ts";
import { recentRequestCountMax } from "./seen-requests.ts";
import type { Network } from "../api/ports.ts";
import { ManualClock, SeededRandom } from "../testing.ts";
import { Deadlines } from "../time/deadlines.ts";
import { PeerRequests } from "./peer-requests.ts";

function newRequests(seed: number): PeerRequests {
  const clock = new ManualClock();
  const deadlines = new Deadlines(clock, (work) => work());
  return new PeerRequests(clock, deadlines, new SeededRandom(seed), () => true);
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

test("Forwarding.send gives every request an id of its own, from a random start", () => {
  const { network, sent } = newNetwork(true);
  const one = new Forwarding(network, newRequests(1));
  const other = new Forwarding(network, newRequests(2));
  const first = one.send(3, Uint8Array.of(7), 1000);
  expect(one.send(3, Uint8Array.of(7), 1000)).toBe(first + 1);
  expect(other.send(3, Uint8Array.of(7), 1000)).not.toBe(first);
  const [{ to, frame } = { to: 0, frame: { type: "raft", payload: new Uint8Array() } }] = sent;
  expect(to).toBe(3);
  expect(decodeForward(frame.payload)).toEqual({
    requestId: first,
    command: Uint8Array.of(7),
    timeoutMs: 1000,
  });
});

test("Forwarding.send gives no id to what did not leave", () => {
  const { network } = newNetwork(false);
  expect(new Forwarding(network, newRequests(1)).send(3, Uint8Array.of(7), 1000)).toBe(0);
});

test("Forwarding.answer tells a result, or an error with its code, text and leader", () => {
  const { network, sent } = newNetwork(true);
  const forwarding = new Forwarding(network, newRequests(1));
  forwarding.answer(2, 5, { index: 9, result: Uint8Array.of(1) });
  forwarding.answer(2, 6, new RaftError("not_leader", "ask another", { leader: 3 }));
  expect(sent.map(({ frame }) => decodeForwardResult(frame.payload))).toEqual([
    { requestId: 5, ok: true, index: 9, result: Uint8Array.of(1) },
    { requestId: 6, ok: false, code: "not_leader", message: "ask another", leader: 3 },
  ]);
});

test("Forwarding.isNew takes a command that any number of calls have overtaken, once", () => {
  const forwarding = new Forwarding(newNetwork(true).network, newRequests(1));
  forwarding.isNew(1, "call", 1);
  for (let id = 3; id < 2 * recentRequestCountMax; id++) forwarding.isNew(1, "call", id);
  expect(forwarding.isNew(1, "forward", 2)).toBe(true);
  expect(forwarding.isNew(1, "forward", 2)).toBe(false);
});

test("Forwarding keeps the requests of each peer apart, until it is told to forget them", () => {
  const forwarding = new Forwarding(newNetwork(true).network, newRequests(1));
  const areNew = () => [1, 2].map((peer) => forwarding.isNew(peer, "forward", 1));
  expect(areNew()).toEqual([true, true]);
  forwarding.forget(1);
  expect(areNew()).toEqual([true, false]);
});

test("a request for the leader of an earlier term is refused", () => {
  const forwarding = new Forwarding(newNetwork(true).network, newRequests(1));
  const codes = [4, 5, 6, undefined].map((term) => forwarding.refusalOfTerm(term, 5)?.code);
  expect(codes).toEqual(["not_leader", undefined, undefined, undefined]);
});
