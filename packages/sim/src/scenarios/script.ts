import type { Message, MessageKind, NodeId } from "@quorate/core";
import { demandLiveness } from "../world/liveness.ts";
import { calmPlan, type Plan } from "../plan/plan.ts";
import { type Convergence, type Delivery, type Line, lineOf, type Scenario } from "./scenario.ts";
import { type Audience, Stage } from "../stage/stage.ts";
import { nameMessage, type Step } from "../stage/step.ts";
import { World } from "../world/world.ts";

/** A message that was sent. */
interface Packet {
  readonly message: Message;
  readonly text: string;
  isDelivered: boolean;
}

/** The result of playing a scenario. */
export interface Played {
  /** What went wrong, or undefined. */
  readonly error: unknown;
  /** The lines that were possible, with the text that they had when they were played. */
  readonly lines: readonly Line[];
  readonly stage: Stage;
}

/** The callbacks and observers that watch a scenario being played. */
export interface ScriptAudience extends Audience {
  /** Called before each line, with its offset in the scenario. */
  readonly onLine?: ((offset: number) => void) | undefined;
}

/** Plays a scenario until its end, or until something goes wrong. Impossible lines have no effect. */
export function play(scenario: Scenario, audience: ScriptAudience = {}): Played {
  const script = new Script(scenario, audience);
  let error: unknown;
  try {
    for (const [offset, line] of scenario.lines.entries()) {
      audience.onLine?.(offset);
      script.take(line);
    }
  } catch (caught) {
    error = caught;
  }
  return { error, lines: script.lines, stage: script.stage };
}

/** Performs a scenario's lines on a stage where nothing else happens. */
class Script {
  readonly stage: Stage;
  readonly lines: Line[] = [];
  readonly #auto: boolean;
  readonly #options: Scenario["cast"]["raft"];
  /** Every message that was sent, by link and kind. */
  readonly #packets = new Map<string, Packet[]>();

  constructor({ cast, auto }: Scenario, audience: Audience) {
    this.#auto = auto;
    this.#options = cast.raft;
    this.stage = new Stage(cast, audience);
    this.stage.onSent = (message) => this.#keep(message);
  }

  take(line: Line): void {
    if (line.kind === "converge") {
      this.lines.push(line);
      this.#converge(line);
      return;
    }
    const step = line.kind === "deliver" ? this.#delivery(line) : this.#possible(line);
    if (step === undefined) return;
    this.lines.push(lineOf(step));
    this.stage.take(step);
    if (this.#auto) this.stage.settle(step.node);
  }

  /** The step, reduced to what is possible now, or undefined. */
  #possible(step: Exclude<Step, { readonly kind: "deliver" }>): Step | undefined {
    const node = this.stage.node(step.node);
    if (step.kind === "start") {
      if (node.isUp) return undefined;
      const least = node.disk.snapshotIndex;
      const appliedIndex = Math.min(step.appliedIndex, node.durableAppliedIndex);
      return { ...step, appliedIndex: Math.max(least, appliedIndex) };
    }
    if (!node.isUp) return undefined;
    switch (step.kind) {
      case "crash":
        return { ...step, kept: Math.min(step.kept, node.disk.uncertain.length) };
      case "ready":
        return node.mayTakeReady ? step : undefined;
      case "persist":
      case "lie":
        if (node.writingCount === 0) return undefined;
        return { ...step, count: Math.min(step.count, node.writingCount) };
      case "compact":
        return node.maySnapshot ? step : undefined;
      case "apply":
        if (node.applyingCount === 0) return undefined;
        return { ...step, count: Math.min(step.count, node.applyingCount) };
      default:
        return step;
    }
  }

  /** The message with the same text, preferably a new one; otherwise the last of its kind in flight. */
  #delivery({ from, node, message: kind, text }: Delivery): Step | undefined {
    if (!this.stage.node(node).isUp) return undefined;
    const packets = this.#packets.get(key(from, node, kind)) ?? [];
    const packet =
      packets.findLast((other) => !other.isDelivered && other.text === text) ??
      packets.findLast((other) => other.text === text) ??
      packets.findLast((other) => !other.isDelivered);
    if (packet === undefined) return undefined;
    packet.isDelivered = true;
    return { kind: "deliver", node, message: packet.message };
  }

  #converge(convergence: Convergence): void {
    const { stage } = this;
    const { seed, delayMax } = convergence;
    const calm = calmPlan(seed, stage.ids.length, this.#options);
    const plan: Plan = { ...calm, healing: { ...calm.healing, delayMax } };
    const { onSent } = stage;
    try {
      demandLiveness(new World(plan, { stage }), convergence);
    } finally {
      // The world took over the messages. From now on, they belong to the script again.
      stage.onSent = onSent;
    }
  }

  #keep(message: Message): void {
    const name = key(message.from, message.to, message.kind);
    const packets = this.#packets.get(name) ?? [];
    this.#packets.set(name, packets);
    packets.push({ message, text: nameMessage(message), isDelivered: false });
  }
}

function key(from: NodeId, to: NodeId, kind: MessageKind): string {
  return `${from}>${to}>${kind}`;
}
