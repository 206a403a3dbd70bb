import type { Draw } from "../../../src/engine/draw.ts";
import type { Operator } from "./operator.ts";
import type { Traffic } from "./traffic.ts";
import type { WitnessWorld } from "./world.ts";

/** What an episode works with. */
export interface Stage {
  readonly world: WitnessWorld;
  readonly traffic: Traffic;
  readonly operator: Operator;
  readonly draw: Draw;
}
