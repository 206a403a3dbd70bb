import type { NodeId } from "@quorate/core";
import { type Microseconds, usPerMs } from "../../../src/whole/ports/timeline.ts";
import type { FloodPlan } from "./flood-plan.ts";
import type { Traffic, Write } from "./traffic.ts";
import type { WitnessWorld } from "./world.ts";

/** How often a flood makes the writes that are due. */
const stepMs = 50;
const stepsPerSecond = 1000 / stepMs;

/** Makes the writes of a `FloodPlan`, from its construction on. */
export class Flood {
  readonly writes: Write[] = [];
  readonly plan: FloodPlan;
  readonly beganAt: Microseconds;
  readonly #world: WitnessWorld;
  readonly #traffic: Traffic;
  readonly #chooseNode: () => NodeId | undefined;
  #pending: Write[] = [];
  #state: "full" | "trickle" | "over" = "full";
  #stepCount = 0;
  /** How many bytes are due. Those that a full window has delayed for a second are left out. */
  #dueBytes = 0;

  constructor(
    world: WitnessWorld,
    traffic: Traffic,
    plan: FloodPlan,
    chooseNode: () => NodeId | undefined,
  ) {
    [this.#world, this.#traffic, this.plan, this.#chooseNode] = [world, traffic, plan, chooseNode];
    this.beganAt = world.timeline.now;
    this.#step();
  }

  /** From now on, makes one write a second, and none while another is under way. */
  dwindle(): void {
    if (this.#state === "full") this.#state = "trickle";
  }

  end(): void {
    this.#state = "over";
  }

  #step(): void {
    if (this.#state === "over") return;
    const { bytesPerSecond, commandBytes, windowBytes, isBursty = false } = this.plan;
    const isNewSecond = this.#stepCount++ % stepsPerSecond === 0;
    const isFull = this.#state === "full";
    const gain = isBursty ? Number(isNewSecond) * bytesPerSecond : bytesPerSecond / stepsPerSecond;
    const dueBytesMax = bytesPerSecond + commandBytes;
    this.#dueBytes = isFull
      ? Math.min(dueBytesMax, this.#dueBytes + gain)
      : Number(isNewSecond) * commandBytes;
    const countMax = isFull ? windowBytes / commandBytes : 1;
    this.#pending = this.#pending.filter(({ ending }) => ending.kind === "pending");
    const node = this.#chooseNode();
    while (node !== undefined && this.#dueBytes >= commandBytes) {
      if (this.#pending.length >= countMax) break;
      this.#dueBytes -= commandBytes;
      const write = this.#traffic.write(node, commandBytes);
      this.writes.push(write);
      this.#pending.push(write);
    }
    this.#world.timeline.add(stepMs * usPerMs, "world", () => this.#step());
  }
}
