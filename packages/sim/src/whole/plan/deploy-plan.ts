import { Draw } from "../../engine/draw.ts";

/** What can happen to a service. See `deploys/episodes.ts`. */
export const episodeNames = [
  "rolling-deploy",
  "new-version",
  "crash",
  "leader-killed",
  "crash-loop",
  "crash-loop-of-new-version",
  "restarts-before-slot",
  "joint-stop",
  "blocked-loops",
  "hopeless-task",
  "slow-answers",
  "slower-answers",
  "slow-disks",
  "frequent-restarts",
  "all-restarted",
  "all-down",
  "no-majority",
  "cut-off",
  "wrong-time-of-day",
  "all-restarted-ahead",
] as const;

/** One of those. */
export type EpisodeName = (typeof episodeNames)[number];

/** A job that every instance schedules. Its expression is a period, three times as long in version 2. */
export interface JobPlan {
  readonly name: string;
  readonly periodMs: number;
  readonly runMs: number;
  readonly failurePerMille: number;
  readonly retries: number;
  readonly lateMsMax: number;
  readonly ttlMs: number;
  /** Without `onError`, the platform hears of trouble. */
  readonly hasOnError: boolean;
}

/** A service, and what happens to it. Replicas, locks and leaders have their default options. */
export interface DeployPlan {
  /** Decides the details of the episodes. */
  readonly seed: number;
  readonly memberCount: number;
  /** Instances that use the group from machines of their own. */
  readonly clientCount: number;
  /** Whether all members run on one machine. */
  readonly sharesMachine: boolean;
  /** Whether a process can tell that another one of its machine is gone. */
  readonly hasProcesses: boolean;
  /** Whether members know the boot of their machine, and its monotonic clock. */
  readonly hasUptime: boolean;
  readonly snapshotEveryCount: number;
  readonly jobs: readonly JobPlan[];
  /** For how long the task of the leader blocks the event loop when it begins; undefined for no task. */
  readonly taskBlockMs: number | undefined;
  readonly takesLocks: boolean;
  /** Each process holds a lease of each of these times to live. */
  readonly leaseTtlsMs: readonly number[];
  /** Each process puts a key with this time to live when it starts; undefined for none. */
  readonly keyTtlMs: number | undefined;
  readonly episodes: readonly EpisodeName[];
  /** Whether somebody runs, pauses and resumes the jobs meanwhile. */
  readonly hasOperator: boolean;
}

/** The time between two slots of a job in a version of the service. */
export function periodOf({ periodMs }: JobPlan, version: number): number {
  return version === 1 ? periodMs : 3 * periodMs;
}

/** Draws the plan of a seed. Each leaves much out, so that one kind of trouble does not hide another. */
export function drawDeployPlan(seed: number): DeployPlan {
  const draw = new Draw(seed, 40);
  const episodes = draw.some(episodeNames, draw.between(1, 3));
  const needsReport = episodes.includes("joint-stop") || episodes.includes("restarts-before-slot");
  const jobs: JobPlan[] = [];
  if (draw.chance(600)) jobs.push(drawFrequentJob(draw));
  if (needsReport || draw.chance(200)) jobs.push(drawRareJob(draw, episodes));
  const memberCount = draw.pick([1, 3, 3, 3, 3, 3, 3, 5]);
  return {
    seed,
    memberCount,
    clientCount: draw.pick(memberCount === 1 ? [0, 2] : [0, 0, 1]),
    sharesMachine: draw.chance(400),
    hasProcesses: draw.chance(650),
    hasUptime: draw.chance(650),
    snapshotEveryCount: draw.pick([20, 200, 100_000]),
    jobs,
    taskBlockMs: draw.pick([undefined, 0, 0, 1000]),
    takesLocks: draw.chance(400),
    leaseTtlsMs: [4000, 60_000].filter(() => draw.chance(600)),
    keyTtlMs: draw.pick([undefined, 5000, 30_000, 60_000]),
    episodes,
    hasOperator: draw.chance(300),
  };
}

function drawFrequentJob(draw: Draw): JobPlan {
  return {
    name: "poll",
    periodMs: 1000,
    runMs: draw.pick([1, 200, 700]),
    failurePerMille: 0,
    retries: 0,
    lateMsMax: draw.pick([3000, 10_000, 60_000]),
    ttlMs: 10_000,
    hasOnError: draw.chance(500),
  };
}

function drawRareJob(draw: Draw, episodes: readonly EpisodeName[]): JobPlan {
  const isLong = episodes.includes("joint-stop");
  return {
    name: "report",
    periodMs: isLong ? 30_000 : 20_000,
    runMs: isLong ? 15_000 : 500,
    failurePerMille: isLong ? 0 : draw.pick([0, 300]),
    retries: draw.below(2),
    lateMsMax: 15_000,
    ttlMs: episodes.includes("restarts-before-slot") ? 120_000 : draw.pick([10_000, 60_000]),
    hasOnError: draw.chance(500),
  };
}
