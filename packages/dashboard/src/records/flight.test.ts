// @module-tag long
import { assert, at, type Message, RaftNode, SeededRandom } from "@quorate/core";
import {
  decodeFlight,
  encodeFlight,
  FlightReplay,
  type FlightStep,
  RecordedNode,
} from "@quorate/runtime";
import { expect, onTestFinished, test, vi } from "vitest";
import { longTest, sampled } from "../../../../scripts/suite/effort.ts";
import type { Moment, Run } from "../runs/run.ts";
import type { SceneNode } from "../scene/scene.ts";
import { flightRun } from "./flight.ts";

/** Three nodes that take turns to lead, 1 first, and write. Each keeps `bytes` of its inputs. */
function group(termCount: number, bytes = 65_536): RecordedNode[] {
  const nodes = [1, 2, 3].map((id) => {
    return new RecordedNode(id, [1, 2, 3], { seed: id, checkQuorum: false }, bytes);
  });
  at(nodes, 0).campaign();
  for (let term = 0; term < termCount; term++) {
    settle(nodes);
    const leader = at(nodes, term % 3);
    for (let each = 0; each < 4; each++) {
      leader.propose(new Uint8Array(each));
      for (const node of nodes) node.tick();
      settle(nodes);
    }
    if (term + 1 < termCount) leader.transferLeadership(((term + 1) % 3) + 1);
  }
  return nodes;
}

function settle(nodes: readonly RaftNode[]): void {
  for (let node; (node = nodes.find(({ hasReady }) => hasReady));) {
    const ready = node.ready();
    node.advance(ready);
    const messages: Message[] = [...ready.messages, ...ready.messagesAfterPersist];
    for (const message of messages) at(nodes, message.to - 1).step(message);
  }
}

function stepsOf(bytes: Uint8Array): FlightStep[] {
  const replay = new FlightReplay(bytes);
  const steps: FlightStep[] = [];
  for (let step = replay.next(); step !== undefined; step = replay.next()) steps.push(step);
  return steps;
}

function recorded({ scene }: Moment): SceneNode | undefined {
  return scene.nodes.find(({ presence }) => presence === "up");
}

function momentsOf(run: Run): Moment[] {
  return Array.from({ length: run.outline().length + 1 }, (_, position) => run.momentAt(position));
}

longTest("flightRun shows the state of a replay at every position, in whatever order", () => {
  const bytes = at(group(45, 8192), 0).flightRecord();
  const steps = stepsOf(bytes);
  expect(decodeFlight(bytes).parts).toHaveLength(2);
  expect(steps.length).toBeGreaterThan(1100);
  const run = flightRun(bytes);
  const moments = momentsOf(run);
  expect(moments.map((moment) => recorded(moment)?.status)).toEqual([
    new FlightReplay(bytes).status(),
    ...steps.map(({ status }) => status),
  ]);
  expect(moments.slice(1).map(({ lines }) => [lines[0], lines.slice(1).join("; ")])).toEqual(
    steps.map(({ input, result }) => [input, result]),
  );
  const random = new SeededRandom(1);
  const jumps = Array.from({ length: 100 }, () => random.below(moments.length));
  for (const position of sampled([...[...moments.keys()].toReversed(), ...jumps], 30, 300)) {
    expect(JSON.stringify(run.momentAt(position))).toBe(JSON.stringify(moments[position]));
  }
  expect([run.momentAt(-5), run.momentAt(1e9)]).toEqual([moments[0], moments.at(-1)]);
  expect(run.outline().ending).toEqual({
    text: `After ${steps.length} steps the state is the same as in the recording.`,
    failure: undefined,
  });
});

test("flightRun shows elections, votes, terms, and peers that it cannot see", () => {
  const run = flightRun(at(group(3), 0).flightRecord());
  const { marks, length } = run.outline();
  expect(marks.map(({ text }) => text)).toEqual([
    "node 1 is elected in term 1",
    "node 2 turns out to lead in term 2",
    "node 3 turns out to lead in term 3",
  ]);
  const elected = at(marks, 0).position;
  expect(recorded(run.momentAt(elected - 1))?.votes).toEqual([1]);
  expect(recorded(run.momentAt(elected))?.votes).toEqual([1, 2]);
  expect(run.momentAt(elected).rule).toBeDefined();
  const terms = [1, 2, 3].map((term) => ({ term, first: 5 * term - 4, last: 5 * term }));
  expect(run.momentAt(length).scene.nodes).toMatchObject([
    { id: 1, presence: "up", terms, votes: [] },
    { id: 2, presence: "unseen", status: undefined },
    { id: 3, presence: "unseen", status: undefined },
  ]);
});

test("flightRun shows a message up to the step that takes it, and from the Ready that sends it", () => {
  const moments = momentsOf(flightRun(at(group(1), 0).flightRecord()));
  const seen = new Map<number, { text: string; from: number; positions: number[] }>();
  for (const { scene, position, time } of moments) {
    for (const { id, text, from, sentAt, dueAt } of scene.messages) {
      expect(sentAt <= time && time < dueAt).toBe(true);
      seen.set(id, { text, from, positions: [...(seen.get(id)?.positions ?? []), position] });
    }
  }
  for (const { text, from, positions } of seen.values()) {
    const { lines } = at(moments, positions.at(from === 1 ? 0 : -1) ?? 0);
    expect(lines.join("\n")).toContain(text);
  }
  expect(seen.size).toBe(
    moments.flatMap(({ lines }) => lines.filter((line) => / -> /.test(line))).length,
  );
});

test("beside passes over ticks, but not over one that begins a campaign", () => {
  const node = new RecordedNode(1, [1, 2, 3], { seed: 1 }, 65_536);
  while (node.role === "follower") node.tick();
  const run = flightRun(node.flightRecord());
  const campaign = run.outline().length - 1;
  expect(campaign).toBeGreaterThan(5);
  expect([run.beside(0, 1), run.beside(campaign, -1), run.beside(0, -1)]).toEqual([campaign, 0, 0]);
  expect([campaign, campaign + 1].map((from) => run.beside(from, 1))).toEqual([
    campaign + 1,
    campaign + 1,
  ]);
});

longTest("flightRun replays few steps to move about in a long record with a long log", () => {
  const node = new RecordedNode(1, [1], {}, 2 ** 22);
  node.campaign();
  settle([node]);
  for (let each = 0; each < 100_000; each++) node.propose(new Uint8Array(0));
  settle([node]);
  for (let each = 0; each < 200_000; each++) node.tick();
  const run = flightRun(node.flightRecord());
  const { length } = run.outline();
  const { tick } = RaftNode.prototype;
  let tickCount = 0;
  const counting = vi.spyOn(RaftNode.prototype, "tick").mockImplementation(function (
    this: RaftNode,
  ) {
    tickCount += 1;
    tick.call(this);
  });
  onTestFinished(() => counting.mockRestore());
  for (const position of [1000, length - 10, 1000, 100_000]) run.momentAt(position);
  for (let back = 1; back <= 200; back++) run.momentAt(100_000 - back);
  expect(tickCount).toBeLessThan(length / 10);
  expect(recorded(run.momentAt(length))?.terms).toEqual([{ term: 1, first: 1, last: 100_001 }]);
});

test("a step that fails is marked, and is the last", () => {
  const node = at(group(1), 0);
  using _bug = vi
    .spyOn(RaftNode.prototype, "tick")
    .mockImplementation(() => assert(false, "no tick"));
  const bytes = node.flightRecord();
  const position = stepsOf(bytes).length;
  const run = flightRun(bytes);
  const { length, marks, ending } = run.outline();
  expect(length).toBe(position);
  expect(marks.at(-1)).toMatchObject({ position, kind: "failure" });
  expect(ending?.failure).toEqual({ position, name: "AssertionError" });
  expect(ending?.text).toMatch(`Step ${position} fails, unlike the recording: AssertionError: `);
  expect(run.beside(position - 1, 1)).toBe(position);
  expect(run.momentAt(position).lines).toEqual(["tick", expect.stringMatching(/^failed: /)]);
  expect(run.momentAt(position).nextTime).toBeUndefined();
});

test("the failure of the replica is marked, whether or not its core repeats it", () => {
  const node = at(group(1), 0);
  const elsewhere = flightRun(node.flightRecord(new Error("the disk is gone"))).outline();
  expect(elsewhere.ending).toEqual({
    text: "The replica failed, but this core does not: Error: the disk is gone.",
    failure: { position: elsewhere.length, name: "Error" },
  });
  expect(elsewhere.marks.at(-1)).toMatchObject({ position: elsewhere.length, kind: "failure" });
  let failure: Error | undefined;
  try {
    node.persisted(7777);
  } catch (error) {
    if (error instanceof Error) failure = error;
  }
  const { ending, length } = flightRun(node.flightRecord(failure)).outline();
  expect(ending?.text).toMatch(`Step ${length} fails as recorded: `);
  expect(ending?.failure).toEqual({ position: length, name: "RaftError stale_ready" });
});

test("the first difference is marked, and the run goes on", () => {
  const bytes = at(group(2), 0).flightRecord();
  using _other = vi.spyOn(RaftNode.prototype, "propose").mockReturnValue(0);
  const position = stepsOf(bytes).find(({ result }) => result.includes("differs"))?.number ?? 0;
  const { length, marks, ending } = flightRun(bytes).outline();
  expect(length).toBeGreaterThan(position);
  expect(marks.filter(({ kind }) => kind === "failure")).toMatchObject([{ position }]);
  expect(ending?.failure).toEqual({ position, name: "difference" });
});

test("flightRun says what is wrong with a file", () => {
  const bytes = at(group(1), 0).flightRecord();
  expect(() => flightRun(bytes.subarray(0, -20))).toThrow("a section is cut short");
  expect(() => flightRun(bytes.with(40, ~(bytes[40] ?? 0)))).toThrow("wrong checksum");
  expect(() => flightRun(bytes.with(8, 9))).toThrow("a flight record of version 9");
  expect(() => flightRun(new TextEncoder().encode("a letter"))).toThrow("does not begin like one");
  const empty = encodeFlight({ parts: [], end: undefined, failure: "Error: early" });
  expect(() => flightRun(empty)).toThrow("nothing was recorded");
});
