import { Samples } from "./samples.ts";

/** A measured figure, with its floor from the same run. */
export interface Figure extends CallCosts {
  /** The kind of figure, by which tables and charts choose theirs. */
  readonly group:
    | "elections"
    | "latency"
    | "throughput"
    | "catch-up"
    | "messages"
    | "counts"
    | "costs"
    | "thread"
    | "redis"
    | "requests"
    | "expiry"
    | "large"
    | "network"
    | "releases";
  /** What was measured, in which setting. */
  readonly name: string;
  readonly value: number;
  readonly unit: string;
  /** The lowest and the highest of the rounds, if there were several. */
  readonly spread?: readonly [number, number];
  /** The distribution of the values: quantiles from 0 to 100 %, in equal steps. */
  readonly quantiles?: readonly number[];
  /** The best value that the machine, the paper or arithmetic allows. */
  readonly floor?: Floor;
  /** The results of other systems for the same work in the same run. */
  readonly peers?: readonly PeerValue[];
  /** What the figure must reach. */
  readonly target?: Target;
  /** Whether more is better. In either case, a ratio of 1 is the floor. */
  readonly better: "less" | "more";
}

/** What else is known about the calls behind a value. */
export interface CallCosts {
  /** The processor time of all processes for a call, in microseconds. */
  readonly processorUs?: number;
  /** The calls that have failed. They are no part of the value. */
  readonly failedCount?: number;
}

/** The best possible value of a figure, in the same unit. */
export interface Floor {
  readonly name: string;
  readonly value: number;
}

/** A limit on a figure. */
export interface Target {
  /** An upper limit if less is better, and otherwise a lower one. */
  readonly limit: number;
}

/** The result of another system, in the same unit. */
export interface PeerValue extends CallCosts {
  readonly name: string;
  readonly value: number;
  /** The lowest and the highest of the rounds. */
  readonly spread?: readonly [number, number];
  /** How many times as good as this peer the product was in each turn, if turns are compared in pairs. */
  readonly ratios?: readonly number[];
  /** How many times as good as this peer the product must be. */
  readonly ratioMin?: number;
}

/** How far a figure is from its floor: 1 is the floor itself, 2 is twice as bad. */
export function ratioOf(figure: Figure): number | undefined {
  if (figure.floor === undefined) return undefined;
  const { value, floor, better } = figure;
  return better === "less" ? value / floor.value : floor.value / value;
}

/** How many times as good as a peer the product is: above 1 it is ahead, whichever direction is better. */
export function peerRatioOf(figure: Figure, peer: PeerValue): number {
  if (peer.ratios !== undefined) return new Samples(peer.ratios).median;
  return figure.better === "less" ? peer.value / figure.value : figure.value / peer.value;
}

/** A ratio to a peer, and how far it can be trusted. */
export interface Comparison {
  readonly value: number;
  readonly spread: readonly [number, number];
  /** Whether the range includes 1, so that the difference may be noise. */
  readonly isLevel: boolean;
}

/**
 * Compares the product with `peer`, unless either had only a single trial. The range reaches from the
 * product's worst round beside the peer's best, to the reverse. With five independent rounds each, equal
 * systems are level in 125 of 126 runs. For turns in pairs, the range is the middle half of their ratios.
 */
export function compare(figure: Figure, peer: PeerValue): Comparison | undefined {
  const [above, below] =
    figure.better === "more" ? [figure.spread, peer.spread] : [peer.spread, figure.spread];
  if (above === undefined || below === undefined) return undefined;
  const pairs = peer.ratios && new Samples(peer.ratios);
  const low = pairs?.percentile(25) ?? above[0] / below[1];
  const high = pairs?.percentile(75) ?? above[1] / below[0];
  return { value: peerRatioOf(figure, peer), spread: [low, high], isLevel: low <= 1 && high >= 1 };
}

/** Figures as a readable table. */
export function formatFigures(figures: readonly Figure[]): string {
  const rows = figures.map((figure) => {
    const { floor, spread, unit } = figure;
    const ratio = ratioOf(figure);
    return [
      figure.group,
      figure.name,
      `${short(figure.value)} ${unit}`,
      rangeOf(spread),
      floor === undefined ? "" : `${short(floor.value)} ${unit} (${floor.name})`,
      ratio === undefined ? "" : `${ratio.toFixed(2)}×`,
    ];
  });
  return formatTable(["figure", "setting", "median", "range", "floor", "to floor"], rows);
}

/** The figures that have peers as a readable table, with a row for each peer, and the ratio first. */
export function formatPeers(figures: readonly Figure[]): string {
  const rows = figures.flatMap((figure) =>
    (figure.peers ?? []).map((peer) => [
      `${peerRatioOf(figure, peer).toPrecision(3)}×`,
      compare(figure, peer)?.isLevel === true ? "level" : "",
      peer.name,
      figure.name,
      `${short(figure.value)} ${figure.unit}`,
      rangeOf(figure.spread),
      `${short(peer.value)} ${figure.unit}`,
      rangeOf(peer.spread),
      peer.ratioMin === undefined ? "" : `≥ ${peer.ratioMin}×`,
    ]),
  );
  const head = ["ratio", "", "to", "setting", "Quorate, median", "range", "peer, median", "range"];
  const hasTargets = rows.some((row) => row.at(-1) !== "");
  return formatTable(
    hasTargets ? [...head, "target"] : head,
    hasTargets ? rows : rows.map((row) => row.slice(0, -1)),
  );
}

/** The lowest and the highest of the rounds, as a cell of a table. */
export function rangeOf(spread: readonly [number, number] | undefined): string {
  return spread === undefined ? "" : `${short(spread[0])}–${short(spread[1])}`;
}

/** A table of `rows` under `head`, with columns as wide as necessary. */
export function formatTable(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const widths = head.map((title, column) =>
    Math.max(title.length, ...rows.map((row) => row[column]?.length ?? 0)),
  );
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join(" | ")} |`;
  const rule = `|${widths.map((width) => "-".repeat(width + 2)).join("|")}|`;
  return [line(head), rule, ...rows.map(line)].join("\n");
}

/** A number with three significant digits, with k for thousands and M for millions. */
export function short(value: number): string {
  if (!Number.isFinite(value)) return "–";
  if (value >= 1e6) return `${(value / 1e6).toPrecision(3)}M`;
  if (value >= 1e4) return `${(value / 1e3).toPrecision(3)}k`;
  return value >= 1000 ? value.toFixed(0) : `${Number(value.toPrecision(3))}`;
}
