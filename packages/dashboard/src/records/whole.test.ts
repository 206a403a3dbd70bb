// @module-tag long
import { readdirSync, readFileSync } from "node:fs";
import { RaftNode } from "@quorate/core";
import { playWhole, ScenarioError, wholeServiceOf } from "@quorate/sim";
import { expect, onTestFinished, test, vi } from "vitest";
import { longTest, sampled } from "../../../../scripts/suite/effort.ts";
import type { Moment, Run } from "../runs/run.ts";
import type { SceneNode } from "../scene/scene.ts";
import { wholeScenarioRun, wholeSeedRun } from "./whole.ts";

const folder = new URL("../../../sim/test/whole-scenarios/", import.meta.url);

/** The last moment of a run and those before it, at most `count`, evenly spread. */
function momentsOf(run: Run, count = 100): Moment[] {
  const { length } = run.outline();
  const stride = Math.ceil(length / count);
  const positions = Array.from(
    { length: Math.ceil(length / stride) },
    (_, n) => length - n * stride,
  );
  return positions.toReversed().map((position) => run.momentAt(position));
}

/** What is impossible about a moment. */
function problemsOf({ position, time, nextTime = time, scene }: Moment): string[] {
  const problems = nextTime < time ? ["time goes back"] : [];
  for (const node of scene.nodes) if (!hasAllTerms(node)) problems.push(`terms of n${node.id}`);
  for (const { sentAt, dueAt, text } of scene.messages) {
    if (time < sentAt || dueAt < time) problems.push(`not on its way: ${text}`);
  }
  return problems.map((problem) => `${position}: ${problem}`);
}

function hasAllTerms({ status, terms }: SceneNode): boolean {
  if (status === undefined || status.last.index < status.firstIndex) return terms.length === 0;
  const isGapless = terms.every(({ term, first }, place) => {
    const before = terms[place - 1] ?? { term: 0, last: status.firstIndex - 1 };
    return first === before.last + 1 && term > before.term;
  });
  const { term, last: index } = terms.at(-1) ?? {};
  return isGapless && term === status.last.term && index === status.last.index;
}

test.each(sampled(readdirSync(folder), 1))(
  "wholeScenarioRun shows %s",
  { timeout: 0 },
  async (name) => {
    const run = await wholeScenarioRun(readFileSync(new URL(name, folder), "utf8"));
    expect(momentsOf(run).flatMap(problemsOf)).toEqual([]);
    expect(run.outline().marks.map(({ kind }) => kind)).toContain("elected");
    expect(run.outline().ending).toEqual({
      text: "The run ends, and no checker objects.",
      failure: undefined,
    });
  },
);

const seeds = [
  [20, undefined],
  [12, "store"],
] as const;

longTest.each(sampled(seeds, 1))(
  "wholeSeedRun shows seed %d with the service %s",
  { timeout: 0 },
  async (seed, service) => {
    const run = await wholeSeedRun(seed, service);
    expect(run.outline().title).toContain(service ?? wholeServiceOf(seed));
    expect(run.outline().ending?.failure).toBeUndefined();
    const moments = momentsOf(run);
    expect(moments.flatMap(problemsOf)).toEqual([]);
    const ends = moments.at(-1)?.scene.nodes.map(({ status }) => status?.commitIndex ?? 0) ?? [];
    expect(Math.max(...ends)).toBeGreaterThan(1);
  },
);

const troubled = `level whole
plan lengthMs=1700
expect holds
@500ms cut links=n1>n2,n2>n1,n3>n2,n2>n3 forMs=300
@1000ms crash node=3 how=kill survivePerMille=0 downMs=100
@1500ms close node=2 downMs=100
`;

longTest("wholeScenarioRun shows faults, what they lose, and the votes that elect", async () => {
  const run = await wholeScenarioRun(troubled);
  const moments = momentsOf(run, run.outline().length);
  const sceneAt = (time: number) => run.momentAt(run.positionAt(time)).scene;
  expect([499, 501, 799, 801].map((time) => sceneAt(time).cuts.length)).toEqual([0, 4, 4, 0]);
  const presences = (time: number): string =>
    sceneAt(time)
      .nodes.map(({ presence }) => presence)
      .join();
  expect([999, 1001, 1499, 1590].map(presences)).toEqual([
    "up,up,up",
    "up,up,down",
    "up,up,up",
    "up,down,up",
  ]);
  const lost = moments.flatMap(({ scene }) => scene.messages.filter(({ isLost }) => isLost));
  expect(lost.some(({ sentAt }) => sentAt > 500 && sentAt < 800)).toBe(true);
  expect(lost.filter(({ dueAt }) => dueAt < 500)).toEqual([]);
  expect(moments.map(({ lines }) => lines[0])).toContain(
    "crash node=3 how=kill survivePerMille=0 downMs=100",
  );
  const { marks } = run.outline();
  expect(marks.filter(({ kind }) => kind === "crash")).toMatchObject([{ text: "node 3 crashes" }]);
  const elected = run.momentAt(marks.find(({ kind }) => kind === "elected")?.position ?? 0);
  expect(elected.scene.nodes.find(({ id }) => id === elected.node)?.votes).toHaveLength(2);
  expect(elected.rule).toBeDefined();
});

test("a failure is the last step, named as the simulator names it", async () => {
  const { status } = RaftNode.prototype;
  // A core whose commit index goes back once it has applied something.
  const bug = vi.spyOn(RaftNode.prototype, "status").mockImplementation(function (this: RaftNode) {
    const real = status.call(this);
    return real.appliedIndex > 1 ? { ...real, commitIndex: 0 } : real;
  });
  onTestFinished(() => bug.mockRestore());
  const { outcome, failure } = await playWhole(troubled);
  expect(outcome).toMatch(/^I\d+$/);
  const run = await wholeScenarioRun(troubled);
  const { length, marks, ending } = run.outline();
  expect(ending).toEqual({
    text: `The run fails: ${failure?.message}. The scenario expects "holds".`,
    failure: { position: length, name: outcome },
  });
  expect(marks.at(-1)).toEqual({ position: length, kind: "failure", text: failure?.message });
  expect(run.momentAt(length).lines).toEqual([failure?.message]);

  const seed = (await wholeSeedRun(11, "registers")).outline();
  expect(seed.ending?.failure).toEqual({ position: seed.length, name: outcome });
});

test("wholeScenarioRun names the line that is wrong", async () => {
  const opened = wholeScenarioRun("level whole\nexpect holds\n@5ms dance\n");
  await expect(opened).rejects.toThrow(ScenarioError);
  await expect(opened).rejects.toThrow(/^line 3: /);
});
