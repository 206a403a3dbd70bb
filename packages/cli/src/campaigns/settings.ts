import { shortened } from "@quorate/core";

/** How much of the system a simulation runs: the consensus core alone, or whole replicas. */
export const levels = ["core", "whole"] as const;

/** One level of simulation. */
export type Level = (typeof levels)[number];

/**
 * What whole replicas can run. With `deploys`, they are the stores of an application that is deployed, and
 * with `forming`, they also form their group by themselves. With `hosts`, they are the copies of many groups.
 * With `state-machines`, their state machines are slow, hang or fail. With `overload`, they have a
 * bottleneck. With `slowness`, one member or link is slow. With `witness`, one voter has no state.
 */
export const services = [
  "registers",
  "store",
  "deploys",
  "forming",
  "hosts",
  "state-machines",
  "overload",
  "slowness",
  "witness",
] as const;

/** Whether the runs of `service` are a few episodes, which the dashboard does not show. */
export function hasEpisodes(
  service: string | undefined,
): service is Exclude<(typeof services)[number], "registers" | "store"> {
  return (
    service !== "registers" && service !== "store" && services.some((name) => name === service)
  );
}

/** What is simulated. */
export interface Subject {
  readonly level: Level;
  /** Only at the whole level. @default the seed decides */
  readonly service?: (typeof services)[number] | undefined;
}

/** The settings of `quorate sim`. */
export interface SimSettings extends Subject {
  readonly seed?: number;
  readonly seeds?: SeedRange;
  readonly minutes?: number;
  readonly jobs: number;
  readonly failures: string;
  readonly replay?: string;
  readonly print?: boolean;
  readonly open?: boolean;
  readonly trace?: string;
  readonly tla?: string;
  readonly shrink: boolean;
}

/** Seeds from `first` to `last`, both included. */
export interface SeedRange {
  readonly first: number;
  readonly last: number;
}

/** The largest seed. */
export const seedMax: number = 2 ** 48;

/** Parses `A-B`. Throws a `RangeError` for anything else. */
export function parseSeedRange(text: string): SeedRange {
  const [, from = "", to = ""] = /^(\d{1,15})-(\d{1,15})$/.exec(text) ?? [];
  const range = { first: Number(from), last: Number(to) };
  if (from === "" || range.last < range.first) {
    throw new RangeError(`not a range A-B: ${shortened(text)}`);
  }
  if (range.last > seedMax) throw new RangeError(`seeds go up to ${seedMax}`);
  return range;
}
