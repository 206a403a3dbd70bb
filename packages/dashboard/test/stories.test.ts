import { at, describeConfState, type Message } from "@quorate/core";
import { parseScenario, type Scenario } from "@quorate/sim";
import { describe, expect, test } from "vitest";
import type { NodeStep } from "../src/runs/node-step.ts";
import { ruleOf } from "../src/runs/rule.ts";
import type { SceneNode } from "../src/scene/scene.ts";
import { stories } from "../src/stories/catalogue.ts";
import { storyText } from "../src/stories/texts.ts";
import { nodeStepsOf } from "./step-collector.ts";
import { claims, type Facts } from "./story-claims.ts";

function scenarioOf(name: string): Scenario {
  return parseScenario(storyText(name) ?? "");
}

/** What is so after the first `to` node steps, and what happened from `from` on. */
function factsOf(all: readonly NodeStep[], from: number, to: number): Facts {
  const latest = new Map(all.slice(0, to).map(({ after }) => [after.id, after]));
  const nodes = [...latest.values()];
  const each = (word: (node: SceneNode) => unknown): string => nodes.map(word).join(" ");
  const part = all.slice(from, to);
  const arrived = new Set(all.map(({ received }) => received));
  const lost = part.flatMap(({ sent }) => sent).filter((message) => !arrived.has(message));
  return {
    roles: each(({ presence, status }) => (presence === "up" ? status?.role[0] : "-")),
    terms: each(({ status }) => status?.term),
    votes: each(({ status }) => status?.vote),
    counts: each(({ votes }) => votes.length),
    leaders: each(({ status }) => status?.leader),
    timers: each(({ status }) => `${status?.electionElapsedTicks}/${status?.electionTimeoutTicks}`),
    promises: each(({ status }) => status?.leasePromiseTicks),
    logs: each(({ terms }) => {
      return (
        terms.map(({ term, first, last }) => `${term}`.repeat(last - first + 1)).join("") || "-"
      );
    }),
    commits: each(({ status }) => status?.commitIndex),
    applied: each(({ status }) => status?.appliedIndex),
    snapshots: each(({ status }) => status?.snapshotIndex),
    members: [...new Set(nodes.map(({ status }) => status && describeConfState(status.confState)))],
    answers: part.flatMap(({ sent }) => sent.flatMap(answerOf)).join(" "),
    lost: [...new Set(lost.map((message) => `${message.from}>${message.to}`))].sort().join(" "),
    rules: part.map((nodeStep) => `${nodeStep.after.id}: ${ruleOf(nodeStep)?.name}`),
  };
}

function answerOf(message: Message): string[] {
  const { kind, from, to } = message;
  if ("granted" in message) return [`${from}>${to}:${message.granted ? "yes" : "no"}`];
  return kind === "append-entries-rejection" ? [`${from}>${to}:no`] : [];
}

test("storyText knows no other names than those of the catalogue", () => {
  expect(Object.keys(claims)).toEqual(stories.map(({ name }) => name));
  expect(storyText("constructor")).toBeUndefined();
});

describe.each(stories)("the story $name", ({ name }) => {
  test("holds, with every line possible, and suits the pace of the page", () => {
    const scenario = scenarioOf(name);
    const { cast, lines, notes = [] } = scenario;
    expect(scenario).toMatchObject({ auto: true, expect: "holds" });
    expect(nodeStepsOf(scenario)).toHaveLength(lines.length);
    expect(cast.raft.heartbeatTicks).toBe(3);
    expect(cast.hosts.length).toBeLessThanOrEqual(7);
    expect(notes.length).toBeGreaterThanOrEqual(5);
    expect(notes.length).toBeLessThanOrEqual(12);
    expect(notes.at(-1)?.before).toBe(lines.length);
    expect(notes.filter(({ text }) => text.split(/[.?] /).length > 4)).toEqual([]);
  });

  test("shows in each chapter what its text says, and loses no other messages", () => {
    const scenario = scenarioOf(name);
    const { notes = [] } = scenario;
    const nodeSteps = nodeStepsOf(scenario);
    const expected = claims[name] ?? [];
    expect(expected).toHaveLength(notes.length - 1);
    for (const [offset, [words, { rules = [], ...claim }]] of expected.entries()) {
      const { before, text } = at(notes, offset);
      const facts = factsOf(nodeSteps, before, at(notes, offset + 1).before);
      expect.soft(text).toContain(words);
      expect.soft({ words, ...facts }).toMatchObject({ words, lost: "", ...claim });
      expect.soft(facts.rules).toEqual(expect.arrayContaining([...rules]));
    }
  });
});

test("the story of log repair opens with the logs of Figure 7", () => {
  const scenario = scenarioOf("log-repair");
  const { logs } = factsOf(nodeStepsOf(scenario), 0, scenario.notes?.[0]?.before ?? 0);
  expect(logs).toBe("1114455666 111445566 1114 11144556666 111445566677 1114444 11122233333");
});
