import { at, type Message, type NodeId, type Status } from "@quorate/core";
import { drawPlan, type Stage, World } from "@quorate/sim";
import { expect, test } from "vitest";
import { sized } from "../../../scripts/suite/effort.ts";
import type { NodeStep } from "../src/runs/node-step.ts";
import { ruleOf } from "../src/runs/rule.ts";
import { isMajority, termAt } from "../src/runs/rule-facts.ts";
import type { Rule } from "../src/runs/run.ts";
import { StepCollector } from "./step-collector.ts";

const upTo = (count: number): number[] => Array.from({ length: count }, (_, index) => index + 1);
/** The first four runs together meet every rule that is checked. */
const seeds = sized([2, 3, 9, 73], [1, 2, 3, 4, 5, 9, 73, 101, 104], upTo(200));

/** The answers that a rule says will be sent, and those that it leaves open. */
const promised: Readonly<Record<string, string>> = {
  "request-vote: A vote is granted": "vote",
  "pre-vote: A pre-vote is granted": "pre-vote",
  "append-entries: The consistency check": "rejection",
};
const allowed: Readonly<Record<string, string>> = {
  "pre-vote: A pre-vote despite a leader": "pre-vote",
  "append-entries: The newer term wins": "rejection",
  "request-vote: One vote per term": "refusal",
  "request-vote: No vote for a log that is behind": "refusal",
  "request-vote: The term has a leader": "refusal",
  "request-vote: An older term is refused": "refusal",
};

function answerOf(message: Message): string | undefined {
  if (message.kind === "append-entries-rejection") return "rejection";
  if (message.kind === "request-vote-response") return message.granted ? "vote" : "refusal";
  return message.kind === "pre-vote-response" && message.granted ? "pre-vote" : undefined;
}

function numbersIn(text: string, pattern: RegExp): number[] {
  return (pattern.exec(text)?.[1]?.match(/\d+/g) ?? []).map(Number);
}

/** Holds the rules of one run against what its nodes send, and what their disks have. */
class Auditor {
  readonly wrong: string[] = [];
  readonly names = new Set<string>();
  /** By node: the answers that it must yet send, and those that it may. */
  readonly #due = new Map<NodeId, { must: string[]; may: string[] }>();
  readonly #votes = new Set<string>();

  audit(nodeStep: NodeStep, stage: Stage): void {
    const rule = ruleOf(nodeStep);
    const { before, after } = nodeStep;
    const complain = (what: string): void => {
      this.wrong.push(`${what}, at ${nodeStep.cause} n${after.id}: ${rule?.text}`);
    };
    for (const what of this.#answers(nodeStep, rule, stage)) complain(what);
    const blind = ruleOf({
      ...nodeStep,
      before: { ...before, terms: [] },
      after: { ...after, terms: [], votes: [] },
    });
    // With less knowledge, all that may be left to say is that the commit index or the term has advanced.
    const lesser = [undefined, rule?.name, "Followers learn of commits", "The newer term wins"];
    if (!lesser.includes(blind?.name)) complain(`with less knowledge, it is ${blind?.name}`);
    if (rule === undefined) return;
    this.names.add(rule.name);
    if (/undefined|NaN|Infinity|(node|entry) 0| {2}/i.test(rule.text)) complain("garbled");
    if (before.status && after.status && !this.#isTrue(rule, nodeStep, after.status, stage)) {
      complain("untrue");
    }
  }

  *#answers({ cause, received, after, sent }: NodeStep, rule: Rule | undefined, stage: Stage) {
    const due = this.#due.getOrInsertComputed(after.id, () => ({ must: [], may: [] }));
    const key = `${received?.kind}: ${rule?.name}`;
    if (key in promised) due.must.push(`${promised[key]} to ${received?.from}`);
    if (key in allowed) due.may.push(`${allowed[key]} to ${received?.from}`);
    for (const message of sent) {
      const answer = answerOf(message);
      if (answer === undefined) continue;
      if (answer === "vote") this.#votes.add(`${message.from}>${message.to}@${message.term}`);
      const name = `${answer} to ${message.to}`;
      const list = due.must.includes(name) ? due.must : due.may;
      if (list.includes(name)) list.splice(list.indexOf(name), 1);
      else yield `no rule told of the ${name}`;
    }
    const node = stage.node(after.id);
    if (node.hasReady || node.writingCount > 0) return;
    if (cause !== "crash" && due.must.length > 0) yield `never sent: ${due.must.join()}`;
    this.#due.delete(after.id);
  }

  #isTrue({ name, text }: Rule, nodeStep: NodeStep, now: Status, stage: Stage): boolean {
    const { before, after } = nodeStep;
    const { last = now.last, firstIndex = 1 } = before.status ?? {};
    const changed: number[] = [];
    if (name === "Entries are appended" || name === "The leader's log wins") {
      for (let index = firstIndex; index <= last.index; index++) {
        if (termAt(before, index) !== termAt(after, index)) changed.push(index);
      }
    }
    const holds = (id: NodeId, index: number): boolean => {
      return stage.holds(id, { index, term: termAt(after, index) ?? 0 });
    };
    switch (name) {
      case "A majority elects":
        return numbersIn(text, /: (.*) voted/).every((id) => {
          return id === now.id || this.#votes.has(`${id}>${now.id}@${now.term}`);
        });
      case "Entries are appended":
        return changed.length === 0;
      case "The leader's log wins":
        return numbersIn(text, /deletes (\w+ \d+)/)[0] === changed[0] && changed.length > 0;
      case "A majority commits":
        return numbersIn(text, /disk of (.*), which/).every((id) => holds(id, now.commitIndex));
      case "Old entries are not counted": {
        const index = at(numbersIn(text, /entry (\d+)/), 0);
        const holders = stage.ids.filter((id) => holds(id, index));
        // A newer leader may have overwritten it already.
        const isDeposed = stage.ids.some((id) => stage.termOf(id) > now.term);
        return index > now.commitIndex && (isDeposed || isMajority(now.confState, holders));
      }
      default:
        return true;
    }
  }
}

test("ruleOf says of the steps of simulated runs only what really happens", () => {
  const names = new Set<string>();
  for (const seed of seeds) {
    const auditor = new Auditor();
    const collector = new StepCollector((nodeStep, stage) => auditor.audit(nodeStep, stage));
    const plan = drawPlan(seed);
    const world = new World(plan, collector.audience);
    while (world.eventCount < plan.stepCount) world.advance();
    collector.end();
    expect.soft({ seed, wrong: auditor.wrong.slice(0, 3) }).toEqual({ seed, wrong: [] });
    for (const name of auditor.names) names.add(name);
  }
  const checked = Object.keys({ ...promised, ...allowed }).map((key) => key.split(": ")[1]);
  const ignoring = ["A lease binds", "Loyal to a live leader"];
  const logs = ["The leader's log wins", "A majority commits", "Old entries are not counted"];
  expect([...names]).toEqual(expect.arrayContaining([...checked, ...ignoring, ...logs]));
});
