import { at } from "@quorate/core";
import { type Figure, formatTable, rangeOf, short, type Target } from "../figure.ts";

/** The figures of the store's thread as a readable table, each beside the caller's thread and its target. */
export function formatThread(figures: readonly Figure[]): string {
  const rows = figures.map((figure) => {
    const { name, value, unit, spread, target } = figure;
    const caller = at(figure.peers ?? [], 0);
    return [
      name,
      `${short(value)} ${unit}`,
      rangeOf(spread),
      `${short(caller.value)} ${unit}`,
      rangeOf(caller.spread),
      caller.value === 0 ? "" : `${short(value / caller.value)}×`,
      ...(target === undefined ? ["", ""] : verdictOf(figure, caller.value, target)),
    ];
  });
  const head = [
    "setting",
    "own thread",
    "range",
    "caller's thread",
    "range",
    "ratio",
    "target",
    "met",
  ];
  return formatTable(head, rows);
}

/** The cells that name the target, and say whether it is met. */
function verdictOf(figure: Figure, callerValue: number, { of, limit }: Target): string[] {
  const { value, unit, better, spread } = figure;
  // What must never happen must happen in no round, whatever the median.
  if (limit === 0) return ["none", (spread?.[1] ?? value) === 0 ? "yes" : "no"];
  const reached = { value, ratio: value / callerValue, added: value - callerValue }[of];
  const suffix = { value: ` ${unit}`, ratio: "×", added: ` ${unit} more` }[of];
  const isMet = better === "less" ? reached <= limit : reached >= limit;
  const added = of === "added" ? `: ${short(reached)} more` : "";
  return [`${better === "less" ? "≤" : "≥"} ${limit}${suffix}`, `${isMet ? "yes" : "no"}${added}`];
}
