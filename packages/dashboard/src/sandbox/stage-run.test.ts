// @module-tag long
import { readdirSync, readFileSync } from "node:fs";
import { describeStatus, SeededRandom } from "@quorate/core";
import { parseScenario, SimFailure, simulate } from "@quorate/sim";
import { describe, expect, test } from "vitest";
import { longTest, sampled, sized } from "../../../../scripts/suite/effort.ts";
import { type Edit, messageActs, type Moment, nodeActs, type Run } from "../runs/run.ts";
import { leaderIn } from "../scene/facts.ts";
import { storyText } from "../stories/texts.ts";
import { groupRun, scenarioRun, seedRun } from "./origins.ts";
import { addedCountMax } from "./stage-run.ts";

const group = (size = 3, seed = 1): Run => groupRun({ kind: "group", size, seed, preVote: false });

/** The first moment after `from` at which `condition` holds. */
function first(run: Run, from: number, condition: (moment: Moment) => boolean): Moment {
  for (let position = from + 1; position < from + 5000; position++) {
    const moment = run.momentAt(position);
    if (condition(moment)) return moment;
  }
  throw new Error("it never happens");
}

const hasLeader = ({ scene }: Moment): boolean => leaderIn(scene) !== undefined;

/** Makes an edit, and returns its position. */
function change(run: Run, at: number, act: Edit["act"], target: number): number {
  run.edit?.([{ at, act, target }]);
  return at + 1;
}

/** Whether all nodes have applied the same log, which has at least `count` entries. */
function agree(count: number): (moment: Moment) => boolean {
  return ({ scene }) => {
    const last = leaderIn(scene)?.last.index ?? 0;
    return last >= count && scene.nodes.every(({ status }) => status?.appliedIndex === last);
  };
}

describe("a simulated group", () => {
  test.each(sampled([3, 4, 5, 6, 7], 1))(
    "of %i elects a leader by a majority, and keeps it",
    (size) => {
      const run = group(size);
      const { scene, node } = first(run, 0, hasLeader);
      expect(scene.nodes[node - 1]?.votes).toHaveLength(Math.floor(size / 2) + 1);
      run.momentAt(sized(500, 1500, 3000));
      expect(run.outline().marks.map(({ kind }) => kind)).toEqual(["elected"]);
    },
  );

  test("has another election if the votes are dropped, and keeps its past", () => {
    const run = group();
    const elected = first(run, 0, hasLeader);
    const past = run.momentAt(5);
    let at = 5;
    for (let count = 0; count < 2; count++) {
      const isVote = ({ kind }: { kind: string }): boolean => kind === "request-vote-response";
      const { position, scene } = first(run, at - 1, (each) => each.scene.messages.some(isVote));
      at = change(run, position, "drop", scene.messages.find(isVote)?.id ?? 0);
    }
    expect(leaderIn(elected.scene)?.term).toBe(1);
    expect(leaderIn(first(run, at, hasLeader).scene)?.term).toBeGreaterThan(1);
    expect(run.momentAt(5)).toEqual(past);
  });

  test.each([
    ["drop", []],
    ["delay", [500]],
    ["repeat", [0, expect.any(Number)]],
  ] as const)("changes the arrivals of a message: %s", (act, lateness) => {
    const run = group();
    const { position, scene } = first(run, 0, (each) => each.scene.messages.length > 0);
    const { id, text, dueAt } = scene.messages[0] ?? expect.fail();
    const at = change(run, position, act, id);
    const moments = Array.from({ length: 60 }, (_, offset) => run.momentAt(at + offset));
    const arrivals = moments.filter(({ lines }) => lines[0] === `deliver ${text}`);
    expect(arrivals.map(({ time }) => time - dueAt)).toEqual(lateness);
  });

  test("replaces a leader that is cut off, and repairs its log when it is back", () => {
    const run = group(5);
    const { position, scene } = first(run, 0, agree(1));
    const old = leaderIn(scene)?.id ?? 0;
    let at = change(run, change(run, position, "cut", old), "write", old);
    expect(run.momentAt(at).scene.messages.filter(({ isLost }) => isLost)).toHaveLength(4);
    at = first(run, at, (each) => (leaderIn(each.scene)?.id ?? old) !== old).position;
    const end = first(run, change(run, at, "join", old), agree(2)).scene;
    expect(end.cuts).toEqual([]);
    expect(end.nodes[old - 1]?.terms.map(({ first: index }) => index)).toEqual([1, 2]);
  });

  test("sends a snapshot again that was dropped", () => {
    const run = group();
    const { position, scene } = first(run, 0, agree(1));
    const leader = leaderIn(scene)?.id ?? 0;
    const other = (leader % 3) + 1;
    let at = change(run, change(run, position, "crash", other), "client", 1);
    at = first(run, at, (each) => (leaderIn(each.scene)?.appliedIndex ?? 0) > 3).position;
    at = change(run, change(run, change(run, at, "client", 0), "snapshot", leader), "start", other);
    const isSnapshot = ({ kind }: { kind: string }): boolean => kind === "install-snapshot";
    const sent = first(run, at, (each) => each.scene.messages.some(isSnapshot));
    at = change(run, sent.position, "drop", sent.scene.messages.find(isSnapshot)?.id ?? 0);
    expect(first(run, at, agree(4)).scene.nodes[other - 1]?.status?.firstIndex).toBeGreaterThan(3);
  });

  test("says why a write is refused, and why an edit has no effect", () => {
    const run = group();
    const lineOf = (act: Edit["act"], target: number): string | undefined =>
      run.momentAt(change(run, 3, act, target)).lines[0];
    expect(lineOf("write", 0)).toBe("a client finds no leader");
    expect(lineOf("write", 2)).toMatch(/^propose n2 .* -> refused: not_leader$/);
    expect(lineOf("start", 2)).toBe("start n2, which is not possible now");
    expect(lineOf("crash", 9)).toBe("crash n9, which does not exist");
    expect(lineOf("drop", 77)).toBe("drop a message that is not on its way");
  });

  test("steps over ticks that only move a timer", () => {
    const run = group();
    expect(run.momentAt(run.beside(3, 1)).lines[1]).toMatch(/^send .* request-vote/);
    expect(run.beside(run.beside(3, 1), -1)).toBe(3);
  });

  longTest("ends when it is as long as it can be, and can still be changed before that", () => {
    const run = group();
    expect(run.momentAt(2 ** 32).position).toBe(addedCountMax + 3);
    expect(run.outline().ending?.text).toMatch(/as long as it can be/);
    expect(() => change(run, addedCountMax + 3, "crash", 1)).toThrow(/not that long/);
    change(run, 10, "crash", 1);
    expect(run.outline()).toMatchObject({ ending: undefined });
    expect(run.outline().length).toBeLessThan(1000);
  });
});

describe("the edits of a run, made anew", () => {
  const origins: Record<string, (seed: number) => Run> = {
    group: (seed) => group(3 + (seed % 5), seed),
    story: () => scenarioRun(storyText("log-repair") ?? "", ""),
    seed: (seed) => seedRun(seed, "none"),
  };

  test.each(sampled(Object.entries(origins), 1))(
    "give the same run, which holds: a %s",
    (_, open) => {
      for (let seed = 1; seed <= sized(1, 1, 2); seed++) {
        const [run, random] = [open(seed), new SeededRandom(seed)];
        let edits: Edit[] = [];
        let at = random.below(Math.min(1500, run.outline().length));
        for (let count = 0; count < sized(5, 10, 25); count++) {
          // Mostly onwards, and sometimes back to before earlier edits.
          const { position, scene } = run.momentAt(Math.max(0, at + random.below(60) - 15));
          const acts = [...messageActs, ...nodeActs, "client"] as const;
          const act = acts[random.below(acts.length)] ?? "client";
          const targets = messageActs.some((each) => each === act) ? scene.messages : scene.nodes;
          const target = targets[random.below(targets.length || 1)]?.id ?? 0;
          edits = [...edits.filter((edit) => edit.at < position), { at: position, act, target }];
          at = change(run, position, act, target);
        }
        const again = open(seed);
        again.edit?.(edits);
        for (
          let position = Math.max(0, at - 400);
          position < at + 200;
          position += sized(67, 23, 7)
        ) {
          const [one, other] = [run, again].map((each) => ({
            ...each.momentAt(position),
            nextTime: 0,
          }));
          expect(other, `seed ${seed}`).toEqual(one);
        }
        expect(run.outline().ending).toBeUndefined();
      }
    },
  );
});

describe("a seed", () => {
  longTest.each(sized([3], [1, 2, 3]))("goes through the states of the simulator: %i", (seed) => {
    const lines: string[] = [];
    simulate(seed, { writer: (line) => lines.push(line) });
    const run = seedRun(seed, "none");
    const { length, ending } = run.outline();
    const steps = lines.filter((line) => /^[a-z]/.test(line));
    expect([length, ending?.failure]).toEqual([steps.length, undefined]);
    const { node, scene } = run.momentAt(length);
    const status = scene.nodes[node - 1]?.status ?? expect.fail();
    expect(lines.findLast((line) => line.startsWith(" "))?.trim()).toBe(describeStatus(status));
  });

  test("that fails ends at the step that broke, and can be changed only before it", () => {
    const run = seedRun(1, "forgets-vote");
    const { ending, length, marks } = run.outline();
    expect(ending?.failure).toEqual({ position: length, name: "I7" });
    expect(() => simulate(1, { flaw: "forgets-vote" })).toThrow(SimFailure);
    expect(() => simulate(1, { flaw: "forgets-vote" })).toThrow(ending?.text);
    expect(marks.at(-1)).toMatchObject({ kind: "failure", position: length });
    expect(run.momentAt(length).lines[0]).toMatch(/^start /);
    expect(() => change(run, length, "crash", 1)).toThrow(/has failed by then/);
    expect(run.momentAt(change(run, length - 1, "client", 1)).hasClient).toBe(true);
  });
});

test("every scenario of the simulator ends as it expects", () => {
  const folder = new URL("../../../sim/test/scenarios/", import.meta.url);
  for (const name of readdirSync(folder)) {
    const text = readFileSync(new URL(name, folder), "utf8");
    const { ending } = scenarioRun(text, name).outline();
    expect(ending?.failure?.name ?? "holds", name).toBe(parseScenario(text).expect);
  }
});

test("the chapters of a story follow one another to its end", () => {
  const { chapters, length } = scenarioRun(storyText("election") ?? "", "").outline();
  expect(chapters.slice(1).map(({ from }) => from)).toEqual(
    chapters.slice(0, -1).map(({ to }) => to),
  );
  expect([chapters[0]?.from, chapters.at(-1)?.to]).toEqual([5, length]);
});
