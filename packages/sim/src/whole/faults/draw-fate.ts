import type { Draw } from "../../engine/draw.ts";
import type { FaultRates } from "../plan/plan.ts";
import type { FrameFate } from "../ports/network-deps.ts";
import { usPerMs } from "../ports/timeline.ts";

/** Draws what happens to a frame; undefined if it travels normally. */
export function drawFate(rates: FaultRates, draw: Draw): FrameFate | undefined {
  if (draw.chance(rates.lossPerMille)) return { kind: "lost" };
  const late = (): number => 1 + draw.below(rates.lateMs * usPerMs);
  if (draw.chance(rates.latePerMille)) return { kind: "late", late: late() };
  if (draw.chance(rates.duplicatePerMille)) return { kind: "twice", late: late() };
  return undefined;
}
