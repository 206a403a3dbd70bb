import { at } from "@quorate/core";
import { type Figure, formatTable, rangeOf, short } from "../figure.ts";
import { figureBeside, type Sampled } from "../peers/peer-figures.ts";
import { Samples } from "../samples.ts";

/** Compares rates turn by turn, so that a change in the machine's speed affects both sides of a ratio. */
export function pairedFigure(
  name: string,
  own: Sampled<number>,
  others: readonly Sampled<number>[],
): Figure {
  const what = { group: "releases", name, unit: "entries/s", better: "more" } as const;
  const { peers = [], ...figure } = figureBeside(what, (rate) => rate, own, others);
  const paired = peers.map((peer, place) => ({
    ratios: at(others, place).samples.map((rate, turn) => at(own.samples, turn) / rate),
    ...peer,
  }));
  return { ...figure, peers: paired };
}

/** A table with a row for each load and other build. */
export function formatReleases(figures: readonly Figure[]): string {
  const rows = figures.flatMap(({ name, value, peers = [] }) =>
    peers.map((peer) => {
      const ratios = new Samples(peer.ratios ?? []);
      const quartiles = rangeOf([ratios.percentile(25), ratios.percentile(75)]);
      return [
        name,
        short(value),
        peer.name,
        short(peer.value),
        ratios.median.toFixed(2),
        quartiles,
      ];
    }),
  );
  return formatTable(["writes", "a second", "beside", "a second", "ratio", "quartiles"], rows);
}

/** Returns `items` in the order of the turn with the number `steps`, in which another one goes first. */
export function rotated<T>(items: readonly T[], steps: number): readonly T[] {
  return items.map((_, place) => at(items, (place + steps) % items.length));
}
