import { type LogIndex, type NodeId, none } from "@quorate/core";
import { missBound } from "../../../src/engine/patience.ts";
import { type Microseconds, usPerMs } from "../../../src/whole/ports/timeline.ts";
import { steadyWrites } from "./flood-plan.ts";
import { Flood } from "./flood.ts";
import type { Stage } from "./stage.ts";

const sampleUs = 20 * usPerMs;

/** What the ticks of a leader, and the gaps between writes and samples, may add to a pause or take from one. */
const slackUs = 200 * usPerMs;

/** A time in which the leader has appended nothing. */
export interface Pause {
  readonly fromUs: Microseconds;
  readonly forUs: Microseconds;
}

/** Writes steadily at a leader, and notes from the growth of its log when it pauses commands. */
export class PauseChecker {
  readonly #stage: Stage;
  readonly #leader: NodeId;
  readonly #flood: Flood;
  readonly #pauses: Pause[] = [];
  #lastIndex: LogIndex = none;
  #grownAt: Microseconds;
  #isOver = false;

  constructor(stage: Stage, leader: NodeId) {
    const { world, traffic } = stage;
    [this.#stage, this.#leader, this.#grownAt] = [stage, leader, world.timeline.now];
    this.#flood = new Flood(world, traffic, steadyWrites, () => leader);
    this.#sample();
  }

  /** Stops writing, and returns the pauses. Throws if one of them has lasted longer than an election timeout. */
  end(): readonly Pause[] {
    const { world, operator } = this.#stage;
    this.#isOver = true;
    this.#flood.end();
    this.#noteGrowth();
    const long = this.#pauses.find(({ forUs }) => forUs > world.timeoutUs + slackUs);
    if (long !== undefined) {
      missBound(() =>
        operator.failure("paused-too-long", `commands have waited ${describePause(long)}`),
      );
    }
    return this.#pauses;
  }

  /** Throws unless commands have passed for an election timeout between any two pauses. */
  checkIntervals(): void {
    const { world, operator } = this.#stage;
    for (const [place, pause] of this.#pauses.entries()) {
      const earlier = this.#pauses[place - 1];
      if (earlier === undefined) continue;
      world.count("pause-repeated");
      if (pause.fromUs - earlier.fromUs - earlier.forUs >= world.timeoutUs - slackUs) continue;
      const what = `commands have waited ${describePause(earlier)}, and again ${describePause(pause)}`;
      missBound(() => operator.failure("paused-too-long", what));
    }
  }

  #sample(): void {
    if (this.#isOver) return;
    const { statuses, timeline } = this.#stage.world;
    const lastIndex = statuses.get(this.#leader)?.last.index ?? none;
    if (lastIndex > this.#lastIndex) this.#noteGrowth();
    this.#lastIndex = lastIndex;
    timeline.add(sampleUs, "world", () => this.#sample());
  }

  #noteGrowth(): void {
    const { now } = this.#stage.world.timeline;
    const forUs = now - this.#grownAt;
    if (forUs > slackUs) this.#pauses.push({ fromUs: this.#grownAt, forUs });
    this.#grownAt = now;
  }
}

/** Says when a pause was, and how long. */
export function describePause({ fromUs, forUs }: Pause): string {
  return `for ${Math.round(forUs / usPerMs)} ms from ${Math.round(fromUs / usPerMs)} ms on`;
}
