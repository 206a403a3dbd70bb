import { type Figure, formatTable, short } from "../figure.ts";
import { recoveryName } from "./faults.ts";
import { isMissed } from "./targets.ts";

type NamedRow = readonly [name: string, figures: ReadonlyMap<string, Figure>];

/** The figures of `--network`, by the name of their row and then by their own. */
export function byRow(figures: readonly Figure[]): Map<string, Map<string, Figure>> {
  const rows = new Map<string, Map<string, Figure>>();
  for (const figure of figures.filter(({ group }) => group === "network")) {
    const [row = "", name = ""] = figure.name.split(": ");
    rows.getOrInsert(row, new Map()).set(name, figure);
  }
  return rows;
}

/** A table for each kind of row. Rows are of one kind if their first figures have the same name. */
export function formatNetwork(figures: readonly Figure[]): string {
  const rows = [...byRow(figures)];
  const kindOf = ([, own]: NamedRow): string | undefined => [...own.keys()][0];
  return [...new Set(rows.map(kindOf))]
    .map((kind) => tableOf(rows.filter((row) => kindOf(row) === kind)))
    .join("\n\n");
}

/** A table with a line for each row, which ends with the targets that the row has missed. */
function tableOf(rows: readonly NamedRow[]): string {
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
  if (Number.isFinite(figure.value)) return `${short(figure.value)} ${figure.unit}`;
  return figure.name.endsWith(recoveryName) ? "never" : "calls fail";
}
