import { at, type Entry, type Message, type NodeId, type Status } from "@quorate/core";
import { type Audience, play, type Scenario, type Stage, type Step } from "@quorate/sim";
import type { NodeStep } from "../src/runs/node-step.ts";
import { votesAfter } from "../src/runs/votes.ts";
import type { SceneNode, TermRun } from "../src/scene/scene.ts";

/** Turns the steps of a stage into `NodeStep`s. Each is told when the next step begins, or at `end`. */
export class StepCollector {
  readonly audience: Audience;
  readonly #tell: (nodeStep: NodeStep, stage: Stage) => void;
  readonly #nodes = new Map<NodeId, SceneNode>();
  readonly #logs = new Map<NodeId, readonly Entry[]>();
  #open: readonly [Step, Stage] | undefined;
  #sent: Message[] = [];

  /** The steps that are `skipped` count as a part of the step before them. */
  constructor(
    tell: (nodeStep: NodeStep, stage: Stage) => void,
    skipped: readonly Step["kind"][] = [],
  ) {
    this.#tell = tell;
    this.audience = {
      recorder: (step, stage) => {
        if (skipped.includes(step.kind)) return;
        this.end();
        this.#open = [step, stage];
      },
      observers: [
        {
          started: ({ id }, log) => this.#logs.set(id, log),
          stepped: (_, { id }, log) => this.#logs.set(id, log),
          sent: (message) => this.#sent.push(message),
        },
      ],
    };
  }

  /** Tells of the last step. */
  end(): void {
    if (this.#open === undefined) return;
    const [step, stage] = this.#open;
    const { node: id, kind: cause } = step;
    const received = step.kind === "deliver" ? step.message : undefined;
    const before = this.#nodes.get(id) ?? unborn(id);
    const { status } = stage.node(id);
    const after: SceneNode =
      status === undefined
        ? { ...before, presence: "down", votes: [] }
        : {
            id,
            presence: "up",
            status,
            terms: this.#termsOf(status),
            votes: votesAfter(before, status, received),
          };
    this.#nodes.set(id, after);
    this.#tell({ cause, received, before, after, sent: this.#sent }, stage);
    this.#open = undefined;
    this.#sent = [];
  }

  #termsOf({ id, firstIndex, last }: Status): TermRun[] {
    const log = this.#logs.get(id) ?? [];
    const runs: { term: number; first: number; last: number }[] = [];
    for (let index = firstIndex; index <= last.index; index++) {
      const { term } = at(log, index - 1);
      const run = runs.at(-1);
      if (run?.term === term) run.last = index;
      else runs.push({ term, first: index, last: index });
    }
    return runs;
  }
}

function unborn(id: NodeId): SceneNode {
  return { id, presence: "down", status: undefined, terms: [], votes: [] };
}

/** One step for each possible line of a scenario; with `host auto`, the host's work is a part of it. */
export function nodeStepsOf(scenario: Scenario): NodeStep[] {
  const nodeSteps: NodeStep[] = [];
  const skipped = scenario.auto ? (["ready", "persist", "apply"] as const) : [];
  const collector = new StepCollector((nodeStep) => nodeSteps.push(nodeStep), skipped);
  const { error } = play(scenario, collector.audience);
  if (error !== undefined) throw new Error("the scenario does not hold", { cause: error });
  collector.end();
  return nodeSteps;
}
