import { at } from "@quorate/scripts/at";
import type { Figure } from "../figure.ts";
import { type Report, sourceOf } from "../report.ts";
import { ratioCell, valueCell } from "./cells.ts";
import { type Table, tables } from "./tables.ts";

/** The report of each step, by the step's word. */
export type Reports = ReadonlyMap<string, Report>;

/**
 * Replaces the lines between each marker `<!-- bench:NAME -->` and the next empty line: with that table, or
 * for `source` with the commit and the machine. Throws unless the reports are complete, and from one source.
 */
export function fill(page: string, reports: Reports, allowsQuick: boolean): string {
  const source = sourceOf(at([...reports.values()], 0));
  for (const [step, report] of reports) {
    const refuse = (reason: string): never => {
      throw new Error(`the step ${step} ${reason}: repeat it with --page --only ${step}`);
    };
    if (report.effort === "quick" && !allowsQuick) refuse("was a quick run");
    if (sourceOf(report) !== source) refuse(`is not from "${source}"`);
    for (const { name } of report.missing) refuse(`lacks ${name}`);
  }
  return page.replaceAll(
    /^(<!-- bench:(\S+) -->\n)(?:.+\n)*/gm,
    (_, marker: string, name: string) => {
      if (name === "source") return `${marker}> ${source}\n`;
      const table = tables[name];
      if (table === undefined) throw new Error(`bench/src/page/tables.ts has no table ${name}`);
      return marker + textOf(table, reports);
    },
  );
}

function textOf(
  { head, rows, hasRatios = false, isBrief = false }: Table,
  reports: Reports,
): string {
  const found = rows.map(([label, ...places]) => ({
    label,
    figures: places.map((place) => figureAt(place, reports)),
  }));
  const peers = hasRatios ? (at(at(found, 0).figures, 0).peers ?? []).map(({ name }) => name) : [];
  // The README leaves the versions to the page on performance.
  const titles = [
    ...head,
    ...peers.map((name) => `to ${isBrief ? name.replace(/ \d.*/, "") : name}`),
  ];
  const lines = found.map(({ label, figures }) => {
    const first = at(figures, 0);
    const ratios = peers.map((name) => {
      const peer = first.peers?.find((each) => each.name === name);
      return peer === undefined ? "" : ratioCell(first, peer, isBrief);
    });
    return lineOf([
      label,
      ...figures.map((each) => valueCell(each, each.unit, isBrief)),
      ...ratios,
    ]);
  });
  return `${lineOf(titles)}|---|${"---:|".repeat(titles.length - 1)}\n${lines.join("")}`;
}

function lineOf(cells: readonly string[]): string {
  return `|${cells.map((cell) => (cell === "" ? " |" : ` ${cell} |`)).join("")}\n`;
}

function figureAt(place: string, reports: Reports): Figure {
  const [step = "", text = ""] = place.split(/\/(.*)/);
  const found = reports.get(step)?.figures.filter(({ name }) => name.includes(text)) ?? [];
  if (found.length === 1) return at(found, 0);
  throw new Error(
    `the step ${step} has ${found.length} figures named "${text}", and a table needs one`,
  );
}
