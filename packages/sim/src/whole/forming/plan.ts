import type { FormingOptions } from "@quorate/runtime";
import { Draw } from "../../engine/draw.ts";
import type { DnsPlan } from "./ports/dns.ts";

/** What a platform can do to a service. */
export const formingEpisodeNames = [
  "roll",
  "surge",
  "recreate",
  "scale",
  "kill-minority",
  "kill-majority",
  "restart-all",
  "crash-loop",
  "pause",
  "split",
  "second-set",
  "turmoil",
] as const;

/** One of those. */
export type FormingEpisodeName = (typeof formingEpisodeNames)[number];

/** Everything about a platform and its service that stays the same during a run. */
export interface PlatformPlan {
  readonly seed: number;
  readonly dns: DnsPlan;
  /** Whether the address of a process that has ended goes to the next one. */
  readonly recyclesAddresses: boolean;
  /** Whether such an address is silent until then, and does not refuse connections. */
  readonly hasSilentAddresses: boolean;
  readonly zoneCount: number;
  /** How long a packet travels, and the longest that a disk takes to write, in microseconds. */
  readonly delayUs: number;
  readonly diskUs: number;
  /** How long a question keeps each of its two processes busy, in milliseconds: long, if they are starved. */
  readonly questionMs: number;
  readonly snapshotEveryCount: number;
  /** Whether the application closes its store at a signal. Otherwise the signal ends it once it has left. */
  readonly drains: boolean;
  /** Whether it takes a lock and runs a job, besides writing. */
  readonly coordinates: boolean;
  readonly options: FormingOptions;
}

/** A platform, and what it does. */
export interface FormingPlan extends PlatformPlan {
  readonly instanceCount: number;
  readonly episodes: readonly FormingEpisodeName[];
}

/** The plan of a seed. */
export function drawFormingPlan(seed: number): FormingPlan {
  const draw = new Draw(seed, 50);
  return {
    seed,
    dns: {
      lagMs: draw.pick([0, 1000, 5000]),
      answerCountMax: draw.pick([4, 8, 100]),
      failurePerMille: draw.pick([0, 0, 200]),
    },
    recyclesAddresses: draw.chance(500),
    hasSilentAddresses: draw.chance(500),
    zoneCount: draw.pick([1, 1, 3]),
    delayUs: draw.pick([100, 500, 5000]),
    diskUs: draw.pick([200, 2000, 20_000]),
    snapshotEveryCount: draw.pick([20, 100_000]),
    drains: draw.chance(300),
    coordinates: draw.chance(300),
    options: {
      dataDirLasts: draw.chance(200),
      ...(draw.chance(250) && { onLoss: "continue", lossWaitMs: 20_000 }),
    },
    instanceCount: draw.pick([3, 3, 3, 4, 5, 6]),
    episodes: Array.from({ length: draw.between(1, 3) }, () => draw.pick(formingEpisodeNames)),
    questionMs: draw.chance(150) ? draw.pick([30, 150]) : 0,
  };
}
