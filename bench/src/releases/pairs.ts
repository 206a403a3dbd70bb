import { at } from "@quorate/scripts/at";
import { type Figure, formatTable, type PeerValue, rangeOf, short } from "../figure.ts";
import { figureBeside, type Sampled } from "../peers/peer-figures.ts";
import { Samples } from "../samples.ts";

/** The values of one build, turn by turn. */
export type Results = Sampled<number>;

/** Compares values turn by turn, so that a change in the machine's speed affects both sides of a ratio. */
export function pairedFigure(
  what: Pick<Figure, "name" | "unit" | "better">,
  own: Results,
  others: readonly Results[],
): Figure {
  const heading = { group: "releases", ...what } as const;
  const { peers = [], ...figure } = figureBeside(heading, (value) => value, own, others);
  const paired = peers.map((peer, place) => {
    const { samples } = at(others, place);
    const ratios = samples.map((value, turn) =>
      what.better === "more" ? at(own.samples, turn) / value : value / at(own.samples, turn),
    );
    return { ratios, ...peer };
  });
  return { ...figure, peers: paired };
}

/** A table with a row for each load and other build. */
export function formatReleases(figures: readonly Figure[]): string {
  const rows = figures.flatMap((figure) => {
    const cellOf = ({ value }: PeerValue): string => `${short(value)} ${figure.unit}`;
    return (figure.peers ?? []).map((peer) => {
      const ratios = new Samples(peer.ratios ?? []);
      const quartiles = rangeOf([ratios.percentile(25), ratios.percentile(75)]);
      return [
        figure.name,
        cellOf(figure),
        peer.name,
        cellOf(peer),
        ratios.median.toFixed(2),
        quartiles,
      ];
    });
  });
  const head = [
    "above 1, this checkout is ahead",
    "median",
    "beside",
    "median",
    "ratio",
    "quartiles",
  ];
  return formatTable(head, rows);
}

/** Returns `items` in the order of the turn with the number `steps`, in which another one goes first. */
export function rotated<T>(items: readonly T[], steps: number): readonly T[] {
  return items.map((_, place) => at(items, (place + steps) % items.length));
}
