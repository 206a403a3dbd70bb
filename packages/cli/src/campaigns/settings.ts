import { shortened } from "@quorate/core";
import type { ScriptedSimulation } from "@quorate/sim";

/** How much of the system a simulation runs: the consensus core alone, or whole replicas. */
export const levels = ["core", "whole"] as const;

/** One level of simulation. */
export type Level = (typeof levels)[number];

/** What whole replicas can run in every build. */
export const services = ["registers", "store"] as const;

/** Whether `service` is one of `services`, which are also those that the dashboard shows. */
export function isBuiltIn(service: string | undefined): service is (typeof services)[number] {
  return services.some((name) => name === service);
}

/** Further services by their names. The runs of each are a few episodes. */
export type Simulations = ReadonlyMap<string, ScriptedSimulation>;

/** What a program adds to the command. The repository adds the services with which it tests itself. */
export interface MoreServices {
  readonly simulations: Simulations;
  /** The program of a campaign's threads, which calls `workForCampaign` with the same simulations. */
  readonly worker: URL;
}

/** What is simulated. */
export interface Subject {
  readonly level: Level;
  /** Only at the whole level. @default the seed decides */
  readonly service?: string | undefined;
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
