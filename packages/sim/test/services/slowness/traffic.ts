import { Draw } from "../../../src/engine/draw.ts";
import { usPerMs } from "../../../src/whole/ports/timeline.ts";
import type { SlownessPlan } from "./plan.ts";
import type { SlowTestbed, TimedCall } from "./testbed.ts";

/** Makes a write and a read at every computer, at random moments of each period. */
export class Traffic {
  /** All calls, in order. */
  readonly calls: TimedCall[] = [];
  everyMs: number;
  commandBytes = 0;
  readonly #testbed: SlowTestbed;
  readonly #draw: Draw;
  #nextMs = 0;

  constructor(testbed: SlowTestbed, plan: SlownessPlan) {
    this.everyMs = plan.callEveryMs;
    this.#testbed = testbed;
    this.#draw = new Draw(plan.seed, 102);
  }

  /** Plans the calls of the next period, if that is due. */
  act(nowMs: number): void {
    if (nowMs < this.#nextMs) return;
    this.#nextMs = nowMs + this.everyMs;
    const testbed = this.#testbed;
    const soon = (call: () => TimedCall): void => {
      const delayUs = this.#draw.below(this.everyMs * usPerMs);
      testbed.world.timeline.add(delayUs, "call", () => this.calls.push(call()));
    };
    for (const node of testbed.world.born) {
      soon(() => testbed.write(node, this.commandBytes));
      soon(() => testbed.read(node));
    }
  }
}
