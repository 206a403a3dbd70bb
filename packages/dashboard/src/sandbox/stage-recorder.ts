import { at, type Entry, type Message, type NodeId, none } from "@quorate/core";
import { type Audience, type Cast, describeStep, Stage, type Step } from "@quorate/sim";
import { type Packet, type RecordedStep, Recording } from "../runs/recording.ts";
import type { TermRun } from "../scene/scene.ts";

/**
 * Turns the steps of a stage into a recording. One position of it may cover several steps of one node:
 * a message that arrives, say, and the work that it gives the node's host.
 */
export class StageRecorder {
  readonly recording: Recording;
  /** Receives every message that is sent, to put it in the recording. */
  onSent: (message: Message) => void = () => {};
  /** Called before each step, possibly to begin a recorded step. */
  onStep: (step: Step) => void = () => {};
  /** What a stage must be given to be recorded. */
  readonly audience: Audience;
  #stage: Stage | undefined;
  #openStep: RecordedStep | undefined;
  #steps: Step[] = [];
  /** How many steps lead to each position. */
  readonly #stepCounts = [0];

  constructor(ids: readonly NodeId[]) {
    this.recording = new Recording(ids);
    this.audience = {
      observers: [{ sent: (message) => this.onSent(message) }],
      recorder: (step, stage) => {
        this.#stage = stage;
        this.onStep(step);
        this.#steps.push(step);
      },
    };
  }

  /** The recorded step that has begun, and not ended. */
  get openStep(): RecordedStep | undefined {
    return this.#openStep;
  }

  /** Ends the present recorded step, and begins another at `time`. */
  begin(time: number, recorded: RecordedStep): void {
    this.end();
    this.recording.now = time;
    this.#openStep = recorded;
  }

  /** Adds words to the text of the present recorded step. */
  remark(text: string): void {
    if (this.#openStep !== undefined) {
      this.#openStep = { ...this.#openStep, text: `${this.#openStep.text ?? ""}${text}` };
    }
  }

  /** Ends the present recorded step, if there is one. */
  end(): void {
    const openStep = this.#openStep;
    if (openStep === undefined) return;
    this.#openStep = undefined;
    this.recording.add({ ...openStep, state: this.#stateOf(openStep.node) });
    this.#stepCounts.push(this.#steps.length);
  }

  /**
   * Forgets all after `position`. Returns the messages that are on their way there, and a new stage in that
   * state: a stage cannot go back, so it takes all earlier steps again.
   */
  rewind(position: number, cast: Cast): { readonly stage: Stage; readonly packets: Packet[] } {
    const steps = this.#steps.slice(0, at(this.#stepCounts, position));
    this.#steps = [];
    this.#stepCounts.length = position + 1;
    this.onSent = () => {};
    this.onStep = () => {};
    const stage = new Stage(cast, this.audience);
    this.#stage = stage;
    for (const step of steps) stage.take(step);
    return { stage, packets: this.recording.rewind(position) };
  }

  #stateOf(id: NodeId): RecordedStep["state"] {
    const stage = this.#stage;
    if (stage === undefined || id === none) return undefined;
    const { status } = stage.node(id);
    if (status !== undefined) {
      return { presence: "up", status, terms: termsOf(stage.jury.logOf(id)) };
    }
    const { status: last, terms } = at(this.recording.nodes, id - 1);
    return { presence: "down", status: last, terms };
  }
}

/** The recorded step that begins with `step`. */
export function recordedStepOf(step: Step): RecordedStep {
  const { node, kind: cause } = step;
  if (step.kind === "deliver") return { node, cause, received: step.message };
  return { node, cause, text: describeStep(step) };
}

function termsOf(log: readonly Entry[]): TermRun[] {
  const runs: { -readonly [Name in keyof TermRun]: number }[] = [];
  for (const { term, index } of log) {
    const run = runs.at(-1);
    if (run?.term === term) run.last = index;
    else runs.push({ term, first: index, last: index });
  }
  return runs;
}
