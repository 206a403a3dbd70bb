import type { Figure, PeerValue } from "../figure.ts";

/** The values of all systems in `figure`, beginning with Quorate's. */
export function valuesOf(figure: Figure): readonly PeerValue[] {
  return [{ ...figure, name: "Quorate" }, ...(figure.peers ?? [])];
}

/** The names of Quorate and its peers in `figures`, in the order in which they are drawn. */
export function systemsOf(figures: readonly Figure[]): string[] {
  // Uses the order of the figure with the most peers: a figure that lacks a peer cannot say where it belongs.
  const fullestFirst = figures.map(valuesOf).sort((a, b) => b.length - a.length);
  return [...new Set(fullestFirst.flat().map(({ name }) => name))];
}
