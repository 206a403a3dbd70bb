import { none } from "@quorate/core";
import { expect, test } from "vitest";
import { noMemory } from "../api/peer-texts.ts";
import {
  Admission,
  type AdmissionDeps,
  type AdmissionOptions,
  type Candidate,
} from "./admission.ts";

const leader = 1;
const candidate: Candidate = {
  command: new Uint8Array(10_000),
  bytes: 10_000,
  origin: none,
  sequence: 0,
  overtakes: false,
  leftMs: () => 5000,
};

/** The sizes of two rounds of an overloaded follower, whose leader refuses every command with `message`. */
function roundsRefusedWith(message: string): [number, number] {
  let [now, sentId, answeredId] = [0, 0, 0];
  const options = { clock: { now: () => now }, tickMs: 100, electionTimeoutTicks: 10 };
  const deps: Partial<AdmissionDeps<Candidate>> = {
    node: { id: 2, term: 1, leader, lastIndex: 0, commitIndex: 0, appliedIndex: 0 },
    batchSize: { areCommandsFree: false, countMax: 1 },
    queuedBytes: () => 0,
  };
  const admission = new Admission(options as AdmissionOptions, deps as AdmissionDeps<Candidate>);
  admission.onWaiting();
  admission.onTicks(20, false);
  const round = (): number => {
    while (admission.check(candidate, 0) === undefined) admission.onPassed(candidate, ++sentId);
    const count = sentId - answeredId;
    now += 200;
    while (answeredId < sentId) {
      admission.onAnswered(leader, {
        requestId: ++answeredId,
        ok: false,
        code: "busy",
        message,
        leader,
      });
    }
    return count;
  };
  return [round(), round()];
}

test("a follower forwards less after refusals for lack of time", () => {
  const [first, second] = roundsRefusedWith("9 earlier commands of node 1 are waiting");
  expect(second).toBeLessThan(first);
});

test("a follower does not forward less after refusals for lack of memory", () => {
  const [first, second] = roundsRefusedWith(noMemory);
  expect(second).toBeGreaterThanOrEqual(first);
});
