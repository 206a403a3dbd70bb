import { at, type Entry, type Message, type NodeId, none } from "@quorate/core";
import { type Audience, type Cast, describeStep, Stage, type Step } from "@quorate/sim";
import { type Beat, type Packet, Reel } from "../runs/reel.ts";
import type { TermRun } from "../scene/scene.ts";

/**
 * Films a stage onto a reel. A shot is one position of the reel, and may cover several steps of one node:
 * a message that arrives, say, and the work that it gives the node's host.
 */
export class Camera {
  readonly reel: Reel;
  /** Receives every message that is sent, to put it on the reel. */
  onSent: (message: Message) => void = () => {};
  /** Called before each step, possibly to begin a shot. */
  onStep: (step: Step) => void = () => {};
  /** What a stage must be given to be filmed. */
  readonly audience: Audience;
  #stage: Stage | undefined;
  #shot: Beat | undefined;
  #steps: Step[] = [];
  /** How many steps lead to each position. */
  readonly #stepCounts = [0];

  constructor(ids: readonly NodeId[]) {
    this.reel = new Reel(ids);
    this.audience = {
      observers: [{ sent: (message) => this.onSent(message) }],
      recorder: (step, stage) => {
        this.#stage = stage;
        this.onStep(step);
        this.#steps.push(step);
      },
    };
  }

  /** The shot that has begun, and not ended. */
  get shot(): Beat | undefined {
    return this.#shot;
  }

  /** Ends the present shot, and begins another at `time`. */
  begin(time: number, beat: Beat): void {
    this.end();
    this.reel.now = time;
    this.#shot = beat;
  }

  /** Adds words to the text of the present shot. */
  remark(text: string): void {
    if (this.#shot !== undefined) {
      this.#shot = { ...this.#shot, text: `${this.#shot.text ?? ""}${text}` };
    }
  }

  /** Ends the present shot, if there is one. */
  end(): void {
    const shot = this.#shot;
    if (shot === undefined) return;
    this.#shot = undefined;
    this.reel.add({ ...shot, state: this.#stateOf(shot.node) });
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
    return { stage, packets: this.reel.rewind(position) };
  }

  #stateOf(id: NodeId): Beat["state"] {
    const stage = this.#stage;
    if (stage === undefined || id === none) return undefined;
    const { status } = stage.node(id);
    if (status !== undefined) {
      return { presence: "up", status, terms: termsOf(stage.jury.logOf(id)) };
    }
    const { status: last, terms } = at(this.reel.nodes, id - 1);
    return { presence: "down", status: last, terms };
  }
}

/** The shot that begins with `step`. */
export function beatOf(step: Step): Beat {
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
