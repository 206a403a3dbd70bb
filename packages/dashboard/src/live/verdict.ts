import type { NodeId } from "@quorate/core";
import { conditionOf, type GroupCondition } from "@quorate/runtime";
import { counted } from "./calls/words.ts";
import type { GroupHistory } from "./history.ts";

/** How a group is doing, with a few words for each member in trouble. */
export interface Verdict extends GroupCondition {
  readonly troubles: readonly (GroupCondition["troubles"][number] & { readonly text: string })[];
}

/** The sign of each tone, for those who do not see colours. */
export const marks: Readonly<Record<Verdict["tone"], string>> = {
  good: "✓",
  warning: "!",
  error: "✕",
};

/** Who leads, and who is down or lags. */
export function verdictOf({ update, commits }: GroupHistory): Verdict {
  const condition = conditionOf(update, commits);
  const { lags } = condition;
  const by = (id: NodeId): string => counted(lags.get(id) ?? 0, "entry", "entries");
  const troubles = condition.troubles.map(({ id, isDown }) => {
    const down = lags.has(id) ? `is down, ${by(id)} behind` : "is down";
    return { id, isDown, text: isDown ? down : `lags by ${by(id)}` };
  });
  return { ...condition, troubles };
}
