import { none, RaftNode } from "@quorate/core";
import { Runs } from "@quorate/wire";
import { expect, test } from "vitest";
import { fakeComponents } from "../../test/fake-components.ts";
import { Deadlines } from "../time/deadlines.ts";
import type { Admission } from "../admission/admission.ts";
import type { Proposal } from "./proposal.ts";
import { Proposals } from "./proposals.ts";
import { ManualClock } from "../testing/manual-clock.ts";

/** What a test observes and controls. */
interface Bench {
  readonly clock: ManualClock;
  /** Whether the leader can be reached. */
  isConnected: boolean;
  /** The first byte of each command that was forwarded. */
  readonly forwarded: number[];
  /** How commands ended, by their first byte. */
  readonly ended: Map<number, string>;
}

/** The table of a follower that knows its leader but cannot reach it yet. */
function newProposals(): { proposals: Proposals; bench: Bench; admission: Admission<Proposal> } {
  const clock = new ManualClock();
  const bench: Bench = { clock, isConnected: false, forwarded: [], ended: new Map() };
  const node = new RaftNode(1, [2, 3]);
  node.step({ kind: "heartbeat", from: 2, to: 1, term: 1, commitIndex: 0, readRound: 0 });
  const send = (_leader: number, command: Uint8Array): number =>
    bench.isConnected ? bench.forwarded.push(command[0] ?? 0) : none;
  const components = fakeComponents({
    options: {
      proposalCountMax: 10,
      proposalBytesMax: 1e7,
      commandBytesMax: 1e6,
      retryMs: 20,
      tickMs: 100,
      electionTimeoutTicks: 10,
      unpersistedBytesMax: 1000,
      unappliedBytesMax: 1000,
    },
    node,
    clock,
    runs: new Runs(),
    loop: { isDiskFull: () => false },
    sessions: { refusalOf: () => undefined },
    state: { backlog: { bytes: 0 }, pace: {} },
    peers: { deadlines: new Deadlines(clock, (work) => work()), requests: { forward: send } },
    disk: { queue: { unpersistedBytes: 0 } },
    witnesses: {},
    observer: { bottlenecks: { bottleneck: "network" } },
  });
  const proposals = new Proposals(components);
  Object.assign(components, { calls: { proposals } });
  return { proposals, bench, admission: proposals.admission };
}

function submit(
  proposals: Proposals,
  bench: Bench,
  name: number,
  timeoutMs: number,
  length = 1,
): void {
  proposals.submit(
    new Uint8Array(length).fill(name),
    timeoutMs,
    {},
    () => bench.ended.set(name, "applied"),
    ({ code }) => bench.ended.set(name, code),
  );
}

test("Proposals.retry hands over what waits, oldest first, as soon as the leader can be reached", () => {
  const { proposals, bench } = newProposals();
  for (const name of [1, 2, 3]) submit(proposals, bench, name, 1000);
  proposals.retry();
  expect(bench.forwarded).toEqual([]);
  bench.isConnected = true;
  bench.clock.advance(20);
  expect(bench.forwarded).toEqual([1, 2, 3]);
  expect(bench.ended.size).toBe(0);
});

test("Proposals.retry gives a command up whose time is over, and hands over those behind it", () => {
  const { proposals, bench } = newProposals();
  submit(proposals, bench, 1, 60_000);
  submit(proposals, bench, 2, 120_000);
  // A deadline may be noticed late, even after the leader was found.
  bench.clock.pause(60_001);
  bench.isConnected = true;
  proposals.retry();
  expect(bench.forwarded).toEqual([2]);
  expect([...bench.ended]).toEqual([[1, "unavailable"]]);
});

test("a command that waited at a leader which has closed is handed to the next one", () => {
  const { proposals, bench } = newProposals();
  bench.isConnected = true;
  submit(proposals, bench, 7, 1000);
  const message = "the replica closed before the call was handed over";
  proposals.onResult(2, { requestId: 1, ok: false, code: "closed", message, leader: none });
  bench.clock.advance(20);
  expect(bench.forwarded).toEqual([7, 7]);
  expect(bench.ended.size).toBe(0);
});

test("a follower copies the command of a user, and not that of the library", () => {
  const { proposals, bench } = newProposals();
  const command = Uint8Array.of(1);
  for (const options of [{}, { isInternal: true }]) {
    proposals.submit(
      command,
      1000,
      options,
      () => {},
      () => {},
    );
  }
  command[0] = 2;
  bench.isConnected = true;
  proposals.retry();
  expect(bench.forwarded).toEqual([1, 2]);
});

test.each([
  { later: "small", length: 1, timeoutMs: 60_000 },
  { later: "large", length: 100_000, timeoutMs: 2500 },
])("lost commands hold a $later one back only for a while", ({ length, timeoutMs }) => {
  const { proposals, bench, admission } = newProposals();
  bench.isConnected = true;
  for (const name of [1, 2]) submit(proposals, bench, name, timeoutMs, 600_000);
  submit(proposals, bench, 3, 5000, length);
  proposals.startDeadline();
  expect(bench.forwarded).toEqual([1, 2]);
  for (let tick = 0; tick < 30; tick++) {
    bench.clock.advance(100);
    admission.onTicks(proposals.awaitsAnswer);
  }
  expect(bench.forwarded).toEqual([1, 2, 3]);
});

test("held commands do not pass one that the leader has sent back", () => {
  const { proposals, bench } = newProposals();
  bench.isConnected = true;
  for (const name of [1, 2, 3]) submit(proposals, bench, name, 5000, 600_000);
  for (const requestId of [1, 2]) {
    proposals.onResult(2, { requestId, ok: false, code: "transferring", message: "", leader: 2 });
  }
  bench.clock.advance(20);
  expect(bench.forwarded).toEqual([1, 2, 1, 2]);
  proposals.onResult(2, { requestId: 3, ok: true, index: 1, result: new Uint8Array() });
  expect(bench.forwarded).toEqual([1, 2, 1, 2, 3]);
});
