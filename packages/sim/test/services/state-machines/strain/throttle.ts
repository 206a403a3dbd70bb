import type { Entry, NodeId } from "@quorate/core";
import type { MachineMethod } from "../../../../src/whole/apps/intercepted-machine.ts";
import { type Life, usPerMs } from "../../../../src/whole/ports/timeline.ts";
import type { Testbed } from "../../../../src/whole/state-machines/testbed.ts";
import { rateOf, type Speeds } from "./plan.ts";

/** Gives the links, disks and state machines of a world their speeds. */
export class Throttle {
  readonly #world: Testbed["world"];
  readonly #speeds = new Map<NodeId, Speeds>();

  constructor(world: Testbed["world"]) {
    this.#world = world;
  }

  /** Sets the speeds of `nodes`, and of both directions of all their links, which may also lose packets. */
  set(
    speeds: Speeds,
    nodes: readonly NodeId[] = this.#world.born,
    retransmissionUs?: () => number,
  ): void {
    const { network, born } = this.#world;
    const link = {
      bytesPerSecond: rateOf(speeds.linkBytesPerSecond),
      distanceUs: (speeds.roundTripMs * usPerMs) / 2,
      retransmissionUs,
    };
    for (const node of nodes) {
      this.#speeds.set(node, speeds);
      const computer = this.#world.host(node);
      computer.diskBytesPerSecond = rateOf(speeds.diskBytesPerSecond);
      computer.syncUs = speeds.syncMs * usPerMs;
      for (const other of born.filter((id) => id !== node)) {
        network.setSpeed({ from: node, to: other }, link);
        network.setSpeed({ from: other, to: node }, link);
      }
    }
  }

  /** Runs before each call of a state machine. */
  intercept(
    life: Life,
    method: MachineMethod,
    entries: readonly Entry[],
  ): Promise<void> | undefined {
    const { applyCallMs = 0, applyCommandMs = 0 } = this.#speeds.get(life.node) ?? {};
    const ms = applyCallMs + applyCommandMs * entries.length;
    if (method !== "apply" || ms === 0) return undefined;
    return new Promise((resolve) => this.#world.timeline.add(ms * usPerMs, "apply", resolve, life));
  }
}
