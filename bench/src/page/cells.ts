import { compare, type Figure, type PeerValue } from "../figure.ts";

function digits(value: number, maximumSignificantDigits: number): string {
  // A report holds the infinite time of a failed call as null.
  return Number.isFinite(value) ? value.toLocaleString("en-US", { maximumSignificantDigits }) : "∞";
}

function failuresOf({ failedCount = 0 }: PeerValue): string {
  return failedCount === 0 ? "" : `; failed calls: ${failedCount}`;
}

/** A value with its unit, and with its range unless it `isBrief` or had only one trial. */
export function valueCell(measured: PeerValue, unit: string, isBrief = false): string {
  const { value, spread } = measured;
  if (!Number.isFinite(value)) return "calls fail";
  if (unit === "×") return `${Math.round(100 * value)} %`;
  // The head of a table says what is counted.
  const suffix = ` ${unit}`
    .replace(/^ (entries|calls|commands|frames|syncs|messages)?(?=\/|$)/, "")
    .replace("processor ", "");
  const range = isBrief || !spread ? "" : ` (${spread.map((end) => digits(end, 3)).join("–")})`;
  return `${digits(value, 3)}${suffix}${range}${failuresOf(measured)}`;
}

/** The ratio to `peer`. A single trial allows no comparison, so the cell then has the peer's value. */
export function ratioCell(figure: Figure, peer: PeerValue, isBrief = false): string {
  const comparison = compare(figure, peer);
  if (comparison === undefined) return `against ${valueCell(peer, figure.unit)}`;
  const { value, spread, isLevel } = comparison;
  const shown = (ratio: number): string =>
    ratio >= 0.01 && ratio < 10 ? ratio.toFixed(2) : digits(ratio, 2);
  const range = isBrief ? "" : ` (${spread.map(shown).join("–")})`;
  return `${isLevel ? "level: " : ""}${shown(value)}×${range}${failuresOf(peer)}`;
}
