// The sum over all days. It shows a loss that no single day confirms, if more than ten days have it.
import { at } from "@quorate/core";
import type { Day, Load } from "./day.ts";
import type { Summary } from "./summary.ts";
import { type Tally, tallyAt } from "./tally.ts";

/** The values of a figure on one day, for the day or for each of its loads. More is worse. */
type Figure = (day: Day, summary: Summary) => readonly (number | undefined)[];

function ofLoads(valueOf: (load: Load, tally: Tally) => number | undefined): Figure {
  return ({ phases }, { tallies }) =>
    phases.flatMap(({ loads }, offset) =>
      loads.map((load, place) => valueOf(load, tallyAt(tallies, { phase: offset, place }))),
    );
}

/** Without the millisecond, a group that takes no time would make any difference look large. */
function meanMsOf({ served, meanMs }: Tally): number | undefined {
  return served.length === 0 ? undefined : meanMs + 1;
}

function longestOutage({ phases }: Day, { tallies }: Summary): readonly number[] {
  const troubled = tallies.filter((_, offset) => {
    const { incident, fault } = at(phases, offset);
    return (incident ?? fault) !== undefined;
  });
  return troubled.map((phase) => Math.max(0, ...phase.map(({ outageMs }) => outageMs)));
}

const figures: Readonly<Record<string, Figure>> = {
  "time of writes": ofLoads((load, tally) => (load.isRead === true ? undefined : meanMsOf(tally))),
  "time of reads": ofLoads((load, tally) => (load.isRead === true ? meanMsOf(tally) : undefined)),
  "failed calls": (_, { tallies }) => [tallies.flat().flatMap(({ failed }) => failed).length],
  "longest outage": longestOutage,
  "time to catch up": (_, { recovery }) => [recovery?.catchUpMs],
  "unreported faults": (_, { recovery }) => [
    recovery && Number(recovery.report === undefined && recovery.isHidden !== true),
  ],
  "needless handovers and findings": (_, { ownAlarms, overloadWarnings, recovery }) => [
    ownAlarms.length + overloadWarnings.length + Number(recovery?.hasRested === false),
  ],
};

/**
 * How much worse than a release one day was, by figure, as (ours - theirs) / (ours + theirs). That lies between
 * -1 and 1, so no day outweighs many others. A figure is missing if it is zero on both sides.
 */
export type Differences = Readonly<Record<string, number>>;

/** Compares two plays of `day` in every figure. */
export function differencesOf(day: Day, ours: Summary, theirs: Summary): Differences {
  const entries = Object.entries(figures).flatMap(([name, figure]) => {
    const released = figure(day, theirs);
    const parts = figure(day, ours).flatMap((own, place) => {
      const other = released[place];
      if (own === undefined || other === undefined || own + other === 0) return [];
      return [(own - other) / (own + other)];
    });
    return parts.length === 0 ? [] : [[name, totalOf(parts) / parts.length] as const];
  });
  return Object.fromEntries(entries);
}

/** One figure over all days. */
export interface Sum {
  readonly figure: string;
  readonly dayCount: number;
  /** The typical ratio of our value to that of the release. */
  readonly ratio: number;
  /** How far the sum is above zero, in units of the standard deviation that chance gives it. */
  readonly deviations: number;
  readonly isWorse: boolean;
}

/** A sum of random signs exceeds this in fewer than 1 of 1,000 runs, and a run has seven sums. */
const deviationsMax = 3.2;

/** A smaller loss does not matter. */
const ratioMax = 1.03;

/**
 * Adds up the differences of some days. Between equal versions, each difference is as likely to have the other
 * sign, and the variance of their sum is then the sum of their squares.
 */
export function sumsOf(days: readonly Differences[]): Sum[] {
  return Object.keys(figures).flatMap((figure) => {
    const values = days.flatMap((day) => day[figure] ?? []);
    if (values.length === 0) return [];
    const total = totalOf(values);
    const ratio = (values.length + total) / (values.length - total);
    const deviations = total === 0 ? 0 : total / Math.hypot(...values);
    const isWorse = deviations > deviationsMax && ratio > ratioMax;
    return [{ figure, dayCount: values.length, ratio, deviations, isWorse }];
  });
}

function totalOf(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

/** A sum, in words. */
export function describeSum({ figure, dayCount, ratio, deviations }: Sum): string {
  return `${figure}: ${ratio.toFixed(3)} times on ${dayCount} days, ${deviations.toFixed(1)} standard deviations`;
}
