import { punctuated } from "@quorate/core";
import { formatCount } from "../../parts/format.ts";

/** "1 entry", "1,200 entries". */
export function counted(count: number, one: string, many: string = `${one}s`): string {
  return `${formatCount(count)} ${count === 1 ? one : many}`;
}

/** A number of bytes in the unit that suits it. */
export function size(bytes: number): string {
  if (bytes < 1024) return counted(bytes, "byte");
  if (bytes >= 2 ** 30) return `${(bytes / 2 ** 30).toFixed(1)} GiB`;
  return bytes < 2 ** 20
    ? `${(bytes / 1024).toFixed(1)} KiB`
    : `${(bytes / 2 ** 20).toFixed(1)} MiB`;
}

/** The time of day where the viewer is. */
export function timeOfDay(atMs: number): string {
  return new Date(atMs).toLocaleTimeString("en-GB");
}

/** A message of the node, which is a clause, as a sentence. */
export function sentence(clause: string): string {
  return punctuated(clause.charAt(0).toUpperCase() + clause.slice(1));
}

/** The time of day where the viewer is, with as much of the date as differs from that of `nowMs`. */
export function dateAndTime(atMs: number, nowMs: number): string {
  const [date, now] = [new Date(atMs), new Date(nowMs)];
  if (date.toDateString() === now.toDateString()) return timeOfDay(atMs);
  const year = date.getFullYear() === now.getFullYear() ? undefined : "numeric";
  const day = date.toLocaleDateString("en-GB", { day: "numeric", month: "short", year });
  return `${day}, ${timeOfDay(atMs)}`;
}

const units = [
  ["d", 86_400],
  ["h", 3600],
  ["min", 60],
  ["s", 1],
] as const;

/** `seconds` in the largest unit that it has, and in the one below. */
function partsOf(seconds: number): string[] {
  const largest = units.findIndex(([, length]) => seconds >= length);
  return units.slice(largest, largest + 2).flatMap(([unit, length], place) => {
    const count = Math.floor(
      (place === 0 ? seconds : seconds % (units[largest]?.[1] ?? 1)) / length,
    );
    return count === 0 ? [] : [`${formatCount(count)} ${unit}`];
  });
}

/** "120 ms", "1.4 s", "2 min 5 s". */
export function duration(ms: number): string {
  if (Math.round(ms) < 1000) return `${Math.max(0, Math.round(ms))} ms`;
  return ms < 10_000 ? `${Math.round(ms / 100) / 10} s` : partsOf(Math.round(ms / 1000)).join(" ");
}

/** "in 3 s", "2 h ago". */
export function distance(atMs: number, nowMs: number): string {
  const [part] = partsOf(Math.round(Math.abs(atMs - nowMs) / 1000));
  return part === undefined ? "now" : atMs > nowMs ? `in ${part}` : `${part} ago`;
}
