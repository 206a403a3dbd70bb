import { at } from "@quorate/scripts/at";
import {
  type Figure,
  formatTable,
  peerRatioOf,
  type PeerValue,
  rangeOf,
  short,
} from "../figure.ts";
import { Samples } from "../samples.ts";
import { exactName, tolerantName } from "./requests.ts";
import { type Row, sum, type Turn } from "./rows.ts";
import { plainName, replicatedName } from "./systems.ts";

/** The turns of one system in one row. */
export interface Turns {
  readonly name: string;
  readonly samples: Turn[];
  /** Of these, only the failed calls count. */
  readonly warmUps: readonly Turn[];
}

/** The figure of `row`. The first of `systems` is Quorate, and the others become its peers. */
export function figureOfRow({ name, unit, ratioMin }: Row, systems: readonly Turns[]): Figure {
  const values = systems.map(({ name: system, samples, warmUps }): PeerValue => {
    const { median, min, max } = new Samples(samples.map(({ value }) => value));
    return {
      name: system,
      value: median,
      spread: [min, max],
      processorUs: new Samples(samples.map(({ processorUs }) => processorUs)).median,
      failedCount: sum([...warmUps, ...samples].map(({ failedCount }) => failedCount)),
      ...(system === replicatedName && ratioMin !== undefined && { ratioMin }),
    };
  });
  const better = unit === "/s" ? "more" : "less";
  return { ...at(values, 0), group: "redis", name, unit, better, peers: values.slice(1) };
}

/**
 * The rows as a table in Markdown, with a line below it for each system that has failed calls in a row.
 * Beside Redis it has the targets. Otherwise it is for tuning, and has the processor time of a call.
 */
export function formatRedis(figures: readonly Figure[]): string {
  const peers = (at(figures, 0).peers ?? []).map(({ name }) => name);
  const hasTargets = peers.includes(replicatedName);
  const last = hasTargets
    ? [`target, to ${replicatedName}`, "met"]
    : ["Quorate", ...peers].map((name) => `processor µs a call, ${name}`);
  const head = [
    "above 1, Quorate is ahead",
    "Quorate",
    ...peers,
    ...peers.map((name) => `to ${name}`),
    ...last,
  ];
  const rows = figures.map((figure) => {
    const others = figure.peers ?? [];
    const all = [figure, ...others];
    return [
      ...valueCells(figure),
      ...others.map((peer) => ratioCell(peerRatioOf(figure, peer))),
      ...(hasTargets
        ? verdictOf(figure, replicatedName)
        : all.map(({ processorUs = Number.NaN }) => short(processorUs))),
    ];
  });
  return withFailures(formatTable(head, rows), figures);
}

/** The figures of HTTP servers as a table in Markdown. Beside Redis, it has the ratios and the targets. */
export function formatRequests(figures: readonly Figure[]): string {
  const peers = [
    ...new Set(figures.flatMap((figure) => figure.peers ?? []).map(({ name }) => name)),
  ];
  const ratios = [tolerantName, exactName].map((name) => `${name}, to Redis`);
  const last = peers.includes(plainName) ? [...ratios, "target", "met"] : [];
  const rows = figures.map((figure) => {
    const valueOf = (name: string): PeerValue =>
      peerOf(figure, name) ?? { name, value: Number.NaN };
    const cells = valueCells({ ...figure, peers: peers.map(valueOf) });
    // A percentage describes the load, so its ratio would not say who is ahead.
    const ratioOf = ({ value }: PeerValue): string =>
      figure.unit === "%" ? "" : ratioCell(peerRatioOf({ ...figure, value }, valueOf(plainName)));
    if (last.length === 0) return cells;
    return [
      ...cells,
      ratioOf(figure),
      ratioOf(valueOf(exactName)),
      ...verdictOf(figure, plainName),
    ];
  });
  const head = ["HTTP requests; above 1, Quorate is ahead", tolerantName, ...peers, ...last];
  return withFailures(formatTable(head, rows), figures);
}

/** The figures of keys that expire together, as a table in Markdown. */
export function formatExpiry(figures: readonly Figure[]): string {
  const rows = figures.map(({ name, value, unit, target, failedCount }) => [
    name,
    `${short(value)} ${unit}`,
    ...(target === undefined
      ? ["", ""]
      : [`≤ ${target.limit} ${unit}`, metCell(value <= target.limit, [failedCount])]),
  ]);
  return withFailures(formatTable(["Quorate alone", "one run", "target", "met"], rows), figures);
}

/** The cells with the name of a figure, its value, and those of its peers. */
function valueCells(figure: Figure): string[] {
  return [
    `${figure.name}, ${figure.unit === "/s" ? "a second" : figure.unit}`,
    ...[figure, ...(figure.peers ?? [])].map(({ value, spread }) =>
      Number.isNaN(value) ? "–" : `${short(value)} (${rangeOf(spread)})`,
    ),
  ];
}

function peerOf({ peers }: Figure, peerName: string): PeerValue | undefined {
  return peers?.find(({ name }) => name === peerName);
}

function ratioCell(ratio: number): string {
  return Number.isFinite(ratio) ? ratio.toFixed(2) : "–";
}

/** The cells that name the target, and say whether it is met. */
function verdictOf(figure: Figure, peerName: string): string[] {
  const peer = peerOf(figure, peerName);
  if (peer?.ratioMin === undefined) return ["", ""];
  const ratio = peerRatioOf(figure, peer);
  const met = metCell(ratio >= peer.ratioMin, [figure.failedCount, peer.failedCount]);
  // Only Linux tells the processor time of another process.
  return [`≥ ${peer.ratioMin}`, Number.isNaN(ratio) ? "–" : met];
}

/** A figure with failed calls on either side proves nothing. */
function metCell(isMet: boolean, failedCounts: readonly (number | undefined)[]): string {
  if (failedCounts.some((count = 0) => count > 0)) return "calls failed";
  return isMet ? "yes" : "no";
}

function withFailures(table: string, figures: readonly Figure[]): string {
  const lines = figures.flatMap((figure) =>
    [{ ...figure, name: "Quorate" }, ...(figure.peers ?? [])].flatMap(({ name, failedCount = 0 }) =>
      failedCount === 0 ? [] : [`- Failed calls of ${name} in "${figure.name}": ${failedCount}.`],
    ),
  );
  return lines.length === 0 ? table : `${table}\n\n${lines.join("\n")}`;
}
