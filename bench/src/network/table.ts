import { type Figure, formatTable, short } from "../figure.ts";
import { isMissed } from "./targets.ts";

/** The figures of `--network`, by the name of their row and then by their own. */
export function byRow(figures: readonly Figure[]): Map<string, Map<string, Figure>> {
  const rows = new Map<string, Map<string, Figure>>();
  for (const figure of figures.filter(({ group }) => group === "network")) {
    const [row = "", name = ""] = figure.name.split(": ");
    rows.set(row, (rows.get(row) ?? new Map<string, Figure>()).set(name, figure));
  }
  return rows;
}

/** A table with a line for each row, which ends with the targets that the row has missed. */
export function formatNetwork(figures: readonly Figure[]): string {
  const rows = [...byRow(figures)];
  const fullestFirst = rows.map(([, own]) => [...own.keys()]).sort((a, b) => b.length - a.length);
  const columns = [...new Set(fullestFirst.flat())];
  const lines = rows.map(([row, own]) => {
    const missed = [...own].flatMap(([name, figure]) => {
      const sign = figure.better === "less" ? "≤" : "≥";
      return isMissed(figure) ? [`${name} ${sign} ${short(figure.target?.limit ?? 0)}`] : [];
    });
    const verdict = missed.length === 0 ? "met" : `MISSED: ${missed.join(", ")}`;
    return [row, ...columns.map((name) => cellOf(own.get(name))), verdict];
  });
  return formatTable(["row", ...columns, "targets"], lines);
}

function cellOf(figure: Figure | undefined): string {
  if (figure === undefined) return "";
  return Number.isFinite(figure.value) ? `${short(figure.value)} ${figure.unit}` : "calls fail";
}
