import type { Term } from "@quorate/core";

const counts = new Intl.NumberFormat("en");

/** An integer with its thousands set apart. */
export function formatCount(count: number): string {
  return counts.format(count);
}

/** The class that gives an element the colour of a term, as `--term`. */
export function termClass(term: Term): string {
  return `term-${term === 0 ? 0 : 1 + ((term - 1) % 8)}`;
}
